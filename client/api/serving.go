package api

import "github.com/tradepost-crm/tradepost/crm"

// Error codes that tell a client to use another node. The request had no effect.
const (
	CodeNotServing crm.Code = "not_serving"     // the node is drained, or the role is disabled
	CodeRestarting crm.Code = "node_restarting" // the node will be back shortly
)
