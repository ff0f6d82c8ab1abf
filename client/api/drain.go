package api

import "github.com/tradepost-crm/tradepost/fleet/discovery"

// NodeServices is a node's client-facing configuration, as committed by the masters.
type NodeServices struct {
	URL      string                               `json:"url,omitempty"`
	Services map[discovery.Role]discovery.Service `json:"services,omitempty"`
	Drain    discovery.Command                    `json:"drain,omitzero"`
	Restart  discovery.Command                    `json:"restart,omitzero"`
	Version  string                               `json:"version,omitempty"` // the binary's version when the node acknowledged Restart

	RequestedURL string `json:"requested_url,omitempty" doc:"A replica's new URL, until an admin approves it"`
}

// A NodeChange sets the roles that a node serves. Omitted roles are left unchanged.
type NodeChange struct {
	Services map[discovery.Role]discovery.Service `json:"services,omitempty"`
	Force    bool                                 `json:"force,omitempty"` // apply the change even if it leaves clients without a node
}

// A NodeCommandRequest drains, resumes or restarts a node.
type NodeCommandRequest struct {
	Force bool `json:"force,omitempty" doc:"Proceed even if clients are left without a node, or the masters lose their quorum"`
}
