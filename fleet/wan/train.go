package wan

import "time"

// A Train (as in "packet train") is a series of [EchoesPerProbe] round-trip measurements from a client to
// a node.
type Train struct {
	Node   uint32    `json:"node"`
	Millis []float64 `json:"rtt_ms,omitempty"` // answered requests only
}

// NewTrain returns the Train of round trips to a node.
func NewTrain(node uint32, rtts []time.Duration) Train {
	t := Train{Node: node}
	for _, d := range rtts {
		t.Millis = append(t.Millis, float64(max(1, d.Microseconds()))/1000)
	}
	return t
}

// EchoesPerProbe is the number of requests in a probe. It is the smallest sample size whose 95th
// percentile is not the maximum.
const EchoesPerProbe = 20
