package wan

import (
	"math"
	"slices"
	"time"
)

// A Source says how a round trip came to be known.
type Source string

// The sources of round trips.
const (
	TCP       Source = "tcp"       // echoes within TLS on a node's sync port
	UDP       Source = "udp"       // echoes on a node's gossip port
	HTTP      Source = "http"      // requests from an admin's machine
	Imported  Source = "imported"  // a file
	Browser   Source = "browser"   // requests from people's browsers
	Estimated Source = "estimated" // Vivaldi coordinates
)

// precedence lists the sources, the one first that is believed most. Any user can make up what a browser says.
var precedence = []Source{TCP, UDP, HTTP, Imported, Browser, Estimated}

// Stats sum up round trips, in milliseconds. Without Samples there are no figures.
type Stats struct {
	Samples int     `json:"samples"`
	Min     float64 `json:"min_ms,omitempty"`
	P50     float64 `json:"p50_ms,omitempty"`
	P95     float64 `json:"p95_ms,omitempty"`
	Jitter  float64 `json:"jitter_ms,omitempty"` // mean difference between one round trip and the next
}

// Summarize sums up round trips in the order in which they were taken. Quantiles are by nearest rank; no round trip
// counts as less than a microsecond.
func Summarize(rtts []time.Duration) Stats {
	if len(rtts) == 0 {
		return Stats{}
	}
	var swing time.Duration
	for i, d := range rtts[1:] {
		swing += (d - rtts[i]).Abs()
	}
	sorted := slices.Sorted(slices.Values(rtts))
	at := func(percent int) float64 {
		return millis(max(time.Microsecond, sorted[max(0, (percent*len(sorted)+99)/100-1)]))
	}
	return Stats{Samples: len(rtts), Min: at(0), P50: at(50), P95: at(95), Jitter: millis(swing / time.Duration(max(1, len(rtts)-1)))}
}

// Valid reports whether [Summarize] can have made s of round trips up to 10 minutes.
func (s Stats) Valid() bool {
	return s == Stats{} || s.Samples > 0 && 0 < s.Min && s.Min <= s.P50 && s.P50 <= s.P95 && s.P95 <= millis(maxRTT) && s.Jitter >= 0
}

// A Link is what was measured from a node, or from the clients at a location, to a node.
type Link struct {
	From     string `json:"from,omitempty"`      // location
	FromNode uint32 `json:"from_node,omitempty"` // 0: clients
	To       string `json:"to,omitempty"`        // location
	ToNode   uint32 `json:"to_node"`
	Source   Source `json:"source"`

	Probes int       `json:"probes"`          // how many there have been
	Probed time.Time `json:"probed"`          // when the last one ended
	Loss   float64   `json:"loss"`            // share of its echoes that did not come back, 0 to 1
	Error  string    `json:"error,omitempty"` // why none did

	Stats              // of the last probe that was answered
	Measured time.Time `json:"measured,omitzero"` // when that was

	Throughput float64   `json:"bytes_per_second,omitempty"` // from To to From; absent: unmeasured
	Sampled    time.Time `json:"sampled,omitzero"`           // when that was last tried
}

// A Demand is what the clients at a location ask of the nodes.
type Demand struct {
	Location string             `json:"location"`
	Requests map[string]float64 `json:"requests"` // a second, by role
	Edits    float64            `json:"edits"`    // a second
	Seconds  float64            `json:"seconds"`  // that these are averages of
}

func millis(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

func duration(ms float64) time.Duration {
	return time.Duration(math.Round(ms * float64(time.Millisecond)))
}
