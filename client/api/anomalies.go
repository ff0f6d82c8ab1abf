package api

// A ReadVolume counts the records that a user has read at a node in the current hour.
type ReadVolume struct {
	Actor    string `json:"actor"`
	Viewed   int    `json:"viewed"`
	Exported int    `json:"exported,omitempty"`
	Baseline int    `json:"baseline,omitempty"` // the volume above which this user's activity is unusual; omitted until there is enough history
	State    string `json:"state" enum:"none,alert,step_up,block"`
}
