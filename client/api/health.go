package api

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// A HealthState says whether a node can serve its users.
type HealthState string

// The values of HealthState.
const (
	Healthy       HealthState = "healthy"     // it has no problem
	Degraded      HealthState = "degraded"    // its users can read and save, but it has a problem
	Unavailable   HealthState = "unavailable" // its users cannot save, or the responding node cannot reach it
	HealthUnknown HealthState = "unknown"     // the responding node has no current information
)

// Health is a node's state, and the problems that cause it, most severe first.
type Health struct {
	State    HealthState   `json:"state" enum:"healthy,degraded,unavailable,unknown"`
	Problems []NodeProblem `json:"problems,omitempty"`
}

// Codes returns the codes of the problems.
func (h Health) Codes() (codes []crm.Code) {
	for _, p := range h.Problems {
		codes = append(codes, p.Code)
	}
	return codes
}

// Has reports whether a problem has the code.
func (h Health) Has(code crm.Code) bool { return slices.Contains(h.Codes(), code) }

// NotReady returns why the node is unavailable, or "" if it is not.
func (h Health) NotReady() string {
	if h.State != Unavailable || len(h.Problems) == 0 {
		return ""
	}
	return h.Problems[0].String()
}

// A NodeProblem is a current condition of a node that someone has to fix. Every user of the node can see it.
type NodeProblem struct {
	Code     crm.Code          `json:"code"`
	Blocking bool              `json:"blocking,omitempty" doc:"Some work is impossible until the problem is fixed"`
	Message  string            `json:"message" doc:"What is wrong, in English"`
	Remedy   string            `json:"remedy" doc:"What to do, in English"`
	Params   map[string]string `json:"params,omitempty" doc:"Values for a translated message; times are in RFC 3339 format"`
}

// String returns the message, the code and the remedy.
func (p NodeProblem) String() string { return p.Summary() + ". " + p.Remedy }

// Summary returns the message and the code.
func (p NodeProblem) Summary() string { return p.Message + " [" + string(p.Code) + "]" }

// A ProbeResult is the response to a successful liveness or readiness check.
type ProbeResult struct {
	Status   string      `json:"status" enum:"live,ready"`
	Health   HealthState `json:"health,omitempty" enum:"healthy,degraded" doc:"Only for a readiness check"`
	Problems []crm.Code  `json:"problems,omitempty" doc:"Why the node is degraded"`
}

// Latency is the time that a node takes to serve record requests and searches. It is zero if there were none.
type Latency struct {
	MedianMillis float64 `json:"p50_ms"`
	P95Millis    float64 `json:"p95_ms"`
}
