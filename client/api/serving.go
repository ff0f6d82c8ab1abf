package api

import "github.com/tradepost-crm/tradepost/crm"

// The codes of a node that sends clients elsewhere. Nothing of the request was done.
const (
	CodeNotServing crm.Code = "not_serving"     // the node is drained, or the role is off
	CodeRestarting crm.Code = "node_restarting" // it is back in a moment
)
