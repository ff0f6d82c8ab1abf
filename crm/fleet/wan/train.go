package wan

import "time"

// A Train is what a client has measured to a node in [Echoes] requests.
type Train struct {
	Node   uint32    `json:"node"`
	Millis []float64 `json:"rtt_ms,omitempty"` // of those that were answered
}

// NewTrain returns the Train of round trips to a node.
func NewTrain(node uint32, rtts []time.Duration) Train {
	t := Train{Node: node}
	for _, d := range rtts {
		t.Millis = append(t.Millis, float64(max(1, d.Microseconds()))/1000)
	}
	return t
}

// Echoes is the length of a probe's train: the fewest of which the 95th percentile is not the slowest.
const Echoes = 20
