package admin

import "time"

// PersonRequest is somebody who asks to become a member.
type PersonRequest struct {
	ID      string    `json:"id"`
	Created time.Time `json:"created"`
	Title   string    `json:"title"` // as people write the name
	Email   string    `json:"email"`
	Words   string    `json:"words,omitempty"` // about oneself
}

// PersonRequestList is all that nobody has answered, the latest first.
type PersonRequestList struct {
	Requests []PersonRequest `json:"requests"`
}
