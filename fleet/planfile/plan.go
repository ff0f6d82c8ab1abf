package planfile

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/fleet/topology"
	"github.com/tradepost-crm/tradepost/fleet/wan"
)

// FormatVersion is the version of the plan file format.
const FormatVersion = 1

// A Plan is a target placement of nodes and the steps to reach it.
type Plan struct {
	FormatVersion    int             `json:"format_version"`
	CreatedAt        time.Time       `json:"created_at"`
	SpecDigest       string          `json:"spec_digest"` // SHA-256 of the spec file
	MeasuredFraction float64         `json:"measured"`    // fraction of client-to-site links with a known round-trip time
	Matrix           wan.Basis       `json:"matrix"`
	Currency         string          `json:"currency,omitempty"`
	Sites            []SitePlan      `json:"sites"` // sites that have a node now or in the plan
	Offices          []OfficeOutcome `json:"offices"`
	Masters          []string        `json:"masters,omitempty"`
	Leader           string          `json:"leader,omitempty"`
	CommitMillis     float64         `json:"commit_ms,omitempty"`
	Roles            []RoleLatency   `json:"roles"`
	Cost             Change          `json:"cost"`  // per month
	Value            float64         `json:"value"` // cost of the sites plus the cost of latency
	Bound            float64         `json:"bound"` // lower bound on the value of any plan
	Gap              float64         `json:"gap"`   // optimality gap, as a fraction of Value
	HasChanges       bool            `json:"changes"`
	Steps            []topology.Step `json:"steps"`

	Move          *Move             `json:"move,omitempty"`   // nil if planned for the fleet in a file; such a plan cannot be applied
	Digest        string            `json:"digest,omitempty"` // see [Plan.EditedMembers]
	MemberDigests map[string]string `json:"parts,omitempty"`  // short digests by JSON member, to identify which one was edited
}

// A SitePlan lists a site's current and planned roles.
type SitePlan struct {
	Name              string   `json:"name"`
	City              string   `json:"city,omitempty"` // set if it differs from Name
	Now               []string `json:"now"`
	Next              []string `json:"next"`
	Rent              float64  `json:"rent"`   // including the prices of its roles
	RequestsPerSecond float64  `json:"serves"` // requests per second

	Latitude  float64 `json:"latitude,omitempty"` // of the city, in degrees; both are omitted if it is unknown
	Longitude float64 `json:"longitude,omitempty"`
}

// A Change is a value before and after the plan. Before is null if there is no fleet yet or some clients
// are not served.
type Change struct {
	Before *float64 `json:"before"`
	After  float64  `json:"after"`
}

// A RoleLatency is the latency of a role's clients, in milliseconds.
type RoleLatency struct {
	Name   string `json:"name"`
	Mean   Change `json:"mean_ms"`
	P50    Change `json:"p50_ms"`
	P95    Change `json:"p95_ms"`
	Within Change `json:"within"` // percent of requests within the target latency
}

// Fleet returns the fleet that results from applying the plan.
func (p *Plan) Fleet() topology.Fleet {
	if p.Move != nil {
		return p.Move.To
	}
	f := topology.Fleet{Sites: map[string][]string{}, Masters: p.Masters, Leader: p.Leader}
	for _, s := range p.Sites {
		if len(s.Next) > 0 || slices.Contains(p.Masters, s.Name) {
			f.Sites[s.Name] = s.Next
		}
	}
	return f
}

// Text formats the change as "120 → 80", using format for each value.
func (c Change) Text(format string) string {
	after := fmt.Sprintf(format, c.After)
	if c.Before == nil {
		return after
	}
	return fmt.Sprintf(format, *c.Before) + " → " + after
}

// Load reads a plan that was written as JSON.
func Load(r io.Reader) (*Plan, error) {
	var p Plan
	d := json.NewDecoder(r)
	d.DisallowUnknownFields()
	if err := d.Decode(&p); err != nil {
		return nil, fmt.Errorf("not a valid plan file: %w", err)
	}
	if p.FormatVersion != FormatVersion {
		return nil, fmt.Errorf("the plan has format %d, but this version reads format %d: plan again", p.FormatVersion, FormatVersion)
	}
	return &p, nil
}
