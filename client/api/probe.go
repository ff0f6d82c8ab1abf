package api

import "github.com/tradepost-crm/tradepost/fleet/wan"

// HeaderSite names the client's site or city.
const HeaderSite = "Tradepost-Site"

// A WanMatrix holds the round-trip times known to a node.
type WanMatrix struct {
	wan.Table
	Partial bool `json:"partial,omitempty"` // no master was reachable, so the data may be stale or incomplete
}

// WanItems are WAN measurements known to a node.
type WanItems[T any] struct {
	Items   []T  `json:"items"`
	Partial bool `json:"partial,omitempty"` // no master was reachable, so the data may be stale or incomplete
}

// A ProbeRequest asks the node to measure its links now.
type ProbeRequest struct {
	Throughput bool `json:"throughput,omitempty" doc:"Also measure throughput"`
}

// A WanMeasurement holds a client's measurements from one location.
type WanMeasurement struct {
	From   string      `json:"from"`
	Trains []wan.Train `json:"trains,omitempty"`
}

// A Beacon holds the round-trip times that a browser measured to the node.
type Beacon struct {
	RTTMillis []float64 `json:"rtt_ms"`
}
