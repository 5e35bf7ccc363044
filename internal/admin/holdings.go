package admin

// Holding is something that others lose when a person leaves or a group is deleted.
type Holding struct {
	ID   string `json:"id"`
	Type string `json:"type"`
	Name string `json:"name"`
	// Users are the display names of the people and groups that lose it. Public says that visitors do.
	Users  []string `json:"users,omitempty"`
	Public bool     `json:"public,omitempty"`
	// Transferable says that it can be handed over, and NeedsPerson that no group can take it.
	Transferable bool `json:"transferable"`
	NeedsPerson  bool `json:"needs_person,omitempty"`
}

// HoldingList has the holdings of one person or group.
type HoldingList struct {
	Holdings []Holding `json:"holdings"`
}

// HandOver says what to hand over, and to whom.
type HandOver struct {
	// To is the name of a person or a group.
	To string `json:"to"`
	// IDs choose the holdings; none: all that the recipient can take.
	IDs []string `json:"ids,omitempty"`
}
