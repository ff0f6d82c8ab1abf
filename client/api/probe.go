package api

import "github.com/tradepost-crm/tradepost/crm/fleet/wan"

// HeaderSite says at which site or in which city a client is.
const HeaderSite = "Tradepost-Site"

// A WanTable is the round trips that a node knows.
type WanTable struct {
	wan.Table
	Partial bool `json:"partial,omitempty"` // no master could be asked, so it may be old or have more holes
}

// WanItems are measurements that a node knows.
type WanItems[T any] struct {
	Items   []T  `json:"items"`
	Partial bool `json:"partial,omitempty"` // as in WanTable
}
