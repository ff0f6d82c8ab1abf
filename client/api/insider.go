package api

// A Watched is what somebody has seen in this hour at a node.
type Watched struct {
	Actor    string `json:"actor"`
	Shown    int    `json:"shown"`
	Exported int    `json:"exported,omitempty"`
	Usual    int    `json:"usual,omitempty"` // above which it is unusual for him; left out while too little is known
	State    string `json:"state" enum:"nothing,alert,step_up,block"`
}
