package wan

import (
	"math"
	"slices"
	"time"
)

// A Source says how a round-trip time was obtained.
type Source string

// The sources of round trips.
const (
	TCP       Source = "tcp"       // echoes within TLS on a node's sync port
	UDP       Source = "udp"       // echoes on a node's gossip port
	HTTP      Source = "http"      // requests from an admin's machine
	Imported  Source = "imported"  // a file
	Browser   Source = "browser"   // requests from users' browsers
	Estimated Source = "estimated" // Vivaldi coordinates, or the distance between two cities
)

// sourcePrecedence lists the sources, most trusted first. Browsers rank low because any user can forge
// their reports.
var sourcePrecedence = []Source{TCP, UDP, HTTP, Imported, Browser, Estimated}

// Stats summarizes round-trip times, in milliseconds. If Samples is 0, the other fields are unset.
type Stats struct {
	Samples int     `json:"samples"`
	Min     float64 `json:"min_ms,omitempty"`
	P50     float64 `json:"p50_ms,omitempty"`
	P95     float64 `json:"p95_ms,omitempty"`
	Jitter  float64 `json:"jitter_ms,omitempty"` // mean difference between one round trip and the next
}

// Summarize computes the Stats of round-trip times, given in the order they were measured. Quantiles use
// the nearest-rank method and are at least one microsecond.
func Summarize(rtts []time.Duration) Stats {
	if len(rtts) == 0 {
		return Stats{}
	}
	var totalVariation time.Duration
	for i, d := range rtts[1:] {
		totalVariation += (d - rtts[i]).Abs()
	}
	sorted := slices.Sorted(slices.Values(rtts))
	quantile := func(percent int) float64 {
		return millis(max(time.Microsecond, sorted[max(0, (percent*len(sorted)+99)/100-1)]))
	}
	jitter := millis(totalVariation / time.Duration(max(1, len(rtts)-1)))
	return Stats{Samples: len(rtts), Min: quantile(0), P50: quantile(50), P95: quantile(95), Jitter: jitter}
}

// Valid reports whether s could be a result of [Summarize] for round-trip times of up to 10 minutes.
func (s Stats) Valid() bool {
	return s == Stats{} || s.Samples > 0 && 0 < s.Min && s.Min <= s.P50 && s.P50 <= s.P95 && s.P95 <= millis(maxRTT) && s.Jitter >= 0
}

// A Link holds the measurements to a node, from another node or from the clients at a location.
type Link struct {
	From     string `json:"from,omitempty"`      // location
	FromNode uint32 `json:"from_node,omitempty"` // 0 if measured by clients
	To       string `json:"to,omitempty"`        // location
	ToNode   uint32 `json:"to_node"`
	Source   Source `json:"source"`

	Probes int       `json:"probes"`          // number of probes so far
	Probed time.Time `json:"probed"`          // when the last probe ended
	Loss   float64   `json:"loss"`            // fraction of the last probe's echoes that were lost
	Error  string    `json:"error,omitempty"` // the cause, if all echoes of the last probe were lost

	Stats              // from the last successful probe
	Measured time.Time `json:"measured,omitzero"` // time of the last successful probe

	Throughput float64   `json:"bytes_per_second,omitempty"` // in the direction from To to From; absent if not measured
	Sampled    time.Time `json:"sampled,omitzero"`           // time of the last attempt to measure throughput
}

// A Demand is the load that the clients at a location generate.
type Demand struct {
	Location string             `json:"location"`
	Requests map[string]float64 `json:"requests"` // per second, by role
	Edits    float64            `json:"edits"`    // per second
	Seconds  float64            `json:"seconds"`  // length of the averaging window
}

func millis(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

func durationFromMillis(ms float64) time.Duration {
	return time.Duration(math.Round(ms * float64(time.Millisecond)))
}
