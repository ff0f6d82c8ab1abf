package wan

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"time"
)

// A Basis records the round-trip times that a plan was based on.
type Basis struct {
	ID        string   `json:"id"`              // see [Matrix.ID]
	Cluster   bool     `json:"cluster"`         // the times came from a running cluster, not a file
	Age       *float64 `json:"age_seconds"`     // age of the oldest measurement considered, when the plan was made; null if unknown
	Estimated float64  `json:"estimated"`       // fraction of the times considered that were estimates
	Links     []Cell   `json:"links,omitempty"` // the links that the plan depends on
}

// ID is the first 16 hex digits of a SHA-256 over the names and round trips of m.
func (m *Matrix) ID() string {
	h := sha256.New()
	for i, s := range m.Sites {
		fmt.Fprintf(h, "%q %d\n", s.Name, m.rtt[i])
	}
	return hex.EncodeToString(h.Sum(nil)[:8])
}

// Basis returns the Basis of a plan that was computed from m at time now. considered lists the links that
// the planner evaluated, and reliedOn lists those that the plan depends on. A link is a pair of site
// indexes, from and to. Links within a site, unknown links and duplicates are ignored.
func (m *Matrix) Basis(considered, reliedOn [][2]int, now time.Time) Basis {
	b := Basis{ID: m.ID(), Cluster: m.cluster, Links: m.distinctCells(reliedOn)}
	cells := m.distinctCells(considered)
	for _, c := range cells {
		if c.Source == Estimated {
			b.Estimated++
		}
		if age := max(0, now.Sub(c.At).Round(time.Second).Seconds()); !c.At.IsZero() && (b.Age == nil || age > *b.Age) {
			b.Age = &age
		}
	}
	b.Estimated /= float64(max(1, len(cells)))
	return b
}

func (m *Matrix) distinctCells(pairs [][2]int) (out []Cell) {
	seen := map[[2]int]bool{}
	for _, l := range pairs {
		if c, ok := m.Cell(l[0], l[1]); ok && l[0] != l[1] && !seen[l] {
			seen[l], out = true, append(out, c)
		}
	}
	return out
}

// Changes lists, one sentence each, the links in b.Links whose round-trip time in latest differs
// significantly: by more than a factor of 1.5 and by more than 20 ms. Estimates are ignored. A Basis from
// a file has no changes, because it never described the cluster.
func (b Basis) Changes(latest *Matrix) (out []string) {
	if !b.Cluster {
		return nil
	}
	for _, previous := range b.Links {
		i, j := latest.lookUp(previous.From), latest.lookUp(previous.To)
		if i < 0 || j < 0 {
			continue
		}
		if current, ok := latest.Cell(i, j); ok && current.Source != Estimated && differSignificantly(previous.Millis, current.Millis) {
			out = append(out, fmt.Sprintf("the round trip from %s to %s was %.0f ms and is now %.0f ms",
				previous.From, previous.To, previous.Millis, current.Millis))
		}
	}
	return out
}

// differSignificantly reports whether two round-trip times in milliseconds differ by more than queuing on
// one route can explain.
func differSignificantly(a, b float64) bool { return max(a, b) > max(1.5*min(a, b), min(a, b)+20) }

// Warnings describes, one sentence each, the gaps in m: pairs without a round-trip time, and pairs whose
// two directions differ by the threshold of [Basis.Changes].
func (m *Matrix) Warnings() (out []string) {
	var missing, asymmetric [][2]int
	for i := range m.Sites {
		for j := i + 1; j < len(m.Sites); j++ {
			if m.rtt[i][j] == Unknown {
				missing = append(missing, [2]int{i, j})
			} else if differSignificantly(millis(m.rtt[i][j]), millis(m.rtt[j][i])) {
				asymmetric = append(asymmetric, [2]int{i, j})
			}
		}
	}
	pairs := len(m.Sites) * (len(m.Sites) - 1) / 2
	if len(missing) > 0 {
		c, _ := m.Cell(missing[0][0], missing[0][1])
		out = append(out, fmt.Sprintf("no round trip is known for %d of %d pairs, such as %s and %s; "+
			"plans do not use those links", len(missing), pairs, c.From, c.To))
	}
	if len(asymmetric) > 0 {
		i, j := asymmetric[0][0], asymmetric[0][1]
		c, _ := m.Cell(i, j)
		out = append(out, fmt.Sprintf("the two directions disagree for %d of %d pairs, "+
			"such as %s to %s with %.0f ms and back with %.0f ms; each direction is used as measured",
			len(asymmetric), pairs, c.From, c.To, c.Millis, millis(m.rtt[j][i])))
	}
	return out
}
