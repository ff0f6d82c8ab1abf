package api

import "github.com/tradepost-crm/tradepost/crm/fleet/discovery"

// A ServiceText is what a node does for clients, as the masters have decided it.
type ServiceText struct {
	URL      string                               `json:"url,omitempty"`
	Services map[discovery.Role]discovery.Service `json:"services,omitempty"`
	Drain    discovery.Order                      `json:"drain,omitzero"`
	Restart  discovery.Order                      `json:"restart,omitzero"`
	Program  string                               `json:"program,omitempty"` // its version when it answered Restart
}

// A NodeChange sets where clients reach a node and what it serves. What is nil stays.
type NodeChange struct {
	URL      *string                              `json:"url,omitempty"`
	Services map[discovery.Role]discovery.Service `json:"services,omitempty"`
	Force    bool                                 `json:"force,omitempty"` // also if clients are left without a node
}

// A NodeOrder drains, resumes or restarts a node.
type NodeOrder struct {
	Force bool `json:"force,omitempty" doc:"Even if clients are left without a node, or the masters lose their quorum"`
}
