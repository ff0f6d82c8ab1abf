package api

import (
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/discovery"
)

// A Directory is the answer of the discovery service.
type Directory struct {
	Organisation string               `json:"organisation"`
	Node         crm.NodeID           `json:"node"` // that answers
	Role         discovery.Role       `json:"role"`
	Site         string               `json:"site"`              // of the client; "": head office
	Portable     bool                 `json:"portable"`          // the caller's credentials hold at every node, as a connector's do
	Refuses      crm.Code             `json:"refuses,omitempty"` // with which the node that answers would refuse the caller now
	Nodes        []discovery.Endpoint `json:"nodes"`             // in the order in which to try them
}
