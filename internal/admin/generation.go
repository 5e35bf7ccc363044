package admin

// Generation is the cluster's history generation, and what earlier restores have left to do.
type Generation struct {
	// Number is 0 until a restore, a forced recovery or an operator raises it. It stays 0 before format 6.
	Number uint64 `json:"number"`
	// DisabledLinks counts the share links that went through a restore before format 6, by their makers' names.
	DisabledLinks map[string]int `json:"disabled_links"`
}
