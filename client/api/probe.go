package api

import "github.com/tradepost-crm/tradepost/crm/fleet/wan"

// HeaderSite says at which site or in which city a client is.
const HeaderSite = "Tradepost-Site"

// A WanMatrix is the round trips that a node knows.
type WanMatrix struct {
	wan.Table
	Partial bool `json:"partial,omitempty"` // no master could be asked, so it may be old or have more holes
}

// WanItems are measurements that a node knows.
type WanItems[T any] struct {
	Items   []T  `json:"items"`
	Partial bool `json:"partial,omitempty"` // as in WanMatrix
}

// A ProbeRequest measures the node's links now.
type ProbeRequest struct {
	Throughput bool `json:"throughput,omitempty" doc:"Also measure throughput"`
}

// A Measurement is what a client measured from one location.
type Measurement struct {
	From   string      `json:"from"`
	Trains []wan.Train `json:"trains,omitempty"`
}

// A Beacon is the round trips that a browser measured to the node.
type Beacon struct {
	RTTMillis []float64 `json:"rtt_ms"`
}
