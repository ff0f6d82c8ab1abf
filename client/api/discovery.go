package api

import (
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/discovery"
)

// A DiscoveryResponse lists the nodes that can serve a client.
type DiscoveryResponse struct {
	Organization string               `json:"organization"`
	Node         crm.NodeID           `json:"node"` // the responding node
	Role         discovery.Role       `json:"role"`
	Site         string               `json:"site"`              // the client's site; "" is head office
	Portable     bool                 `json:"portable"`          // the caller's credentials are valid at every node, like a service account's
	Refusal      crm.Code             `json:"refusal,omitempty"` // the error code with which the responding node would refuse the caller now
	Nodes        []discovery.Endpoint `json:"nodes"`             // in order of preference
}
