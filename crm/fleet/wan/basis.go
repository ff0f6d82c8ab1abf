package wan

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"time"
)

// A Basis says which round trips a decision was made with.
type Basis struct {
	ID        string   `json:"id"`              // see [Matrix.ID]
	Cluster   bool     `json:"cluster"`         // a running cluster gave them, not a file
	Age       *float64 `json:"age_seconds"`     // of the oldest that was weighed, at the decision; null: not known
	Estimated float64  `json:"estimated"`       // share of those that were estimates, 0 to 1
	Lines     []Cell   `json:"lines,omitempty"` // that the decision relies on
}

// ID is the first 16 hex digits of a SHA-256 over the names and round trips of m.
func (m *Matrix) ID() string {
	h := sha256.New()
	for i, s := range m.Sites {
		fmt.Fprintf(h, "%q %d\n", s.Name, m.rtt[i])
	}
	return hex.EncodeToString(h.Sum(nil)[:8])
}

// Basis describes m for a decision at the time now that has weighed some lines and relies on some. A line is two
// indexes of sites, from and to; those within a site, unknown ones and repeats do not count.
func (m *Matrix) Basis(weighed, reliedOn [][2]int, now time.Time) Basis {
	b := Basis{ID: m.ID(), Cluster: m.origins != nil, Lines: m.cells(reliedOn)}
	cells := m.cells(weighed)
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

func (m *Matrix) cells(lines [][2]int) (out []Cell) {
	seen := map[[2]int]bool{}
	for _, l := range lines {
		if c, ok := m.Cell(l[0], l[1]); ok && l[0] != l[1] && !seen[l] {
			seen[l], out = true, append(out, c)
		}
	}
	return out
}

// Moved says, a sentence each, which of the lines relied on are no longer what they were: the longer of the two
// figures is more than one and a half times the shorter, and more than 20 ms longer. Estimates move nothing, and
// neither does anything move a Basis from a file, which never claimed to be the cluster's.
func (b Basis) Moved(now *Matrix) (out []string) {
	if !b.Cluster {
		return nil
	}
	for _, was := range b.Lines {
		i, j := now.lookUp(was.From), now.lookUp(was.To)
		if i < 0 || j < 0 {
			continue
		}
		if is, ok := now.Cell(i, j); ok && is.Source != Estimated && differ(was.Millis, is.Millis) {
			out = append(out, fmt.Sprintf("the round trip from %s to %s was %.0f ms and is %.0f ms", was.From, was.To, was.Millis, is.Millis))
		}
	}
	return out
}

// differ reports whether two round trips in milliseconds are further apart than queues on one route explain.
func differ(a, b float64) bool { return max(a, b) > max(1.5*min(a, b), min(a, b)+20) }

// Doubts says, a sentence each, what people should know before they rely on m: that pairs have no figure, and that
// the directions of pairs differ as in [Basis.Moved].
func (m *Matrix) Doubts() (out []string) {
	var holes, uneven [][2]int
	for i := range m.Sites {
		for j := i + 1; j < len(m.Sites); j++ {
			if m.rtt[i][j] == Unknown {
				holes = append(holes, [2]int{i, j})
			} else if differ(millis(m.rtt[i][j]), millis(m.rtt[j][i])) {
				uneven = append(uneven, [2]int{i, j})
			}
		}
	}
	pairs := len(m.Sites) * (len(m.Sites) - 1) / 2
	if len(holes) > 0 {
		c, _ := m.Cell(holes[0][0], holes[0][1])
		out = append(out, fmt.Sprintf("no round trip is known for %d of %d pairs, such as %s and %s; no plan uses those lines", len(holes), pairs, c.From, c.To))
	}
	if len(uneven) > 0 {
		i, j := uneven[0][0], uneven[0][1]
		c, _ := m.Cell(i, j)
		out = append(out, fmt.Sprintf("the two directions disagree for %d of %d pairs, such as %s to %s with %.0f ms and back with %.0f ms; each is taken as it is",
			len(uneven), pairs, c.From, c.To, c.Millis, millis(m.rtt[j][i])))
	}
	return out
}
