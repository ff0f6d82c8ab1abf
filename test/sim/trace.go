package sim

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"hash"
	"io"
	"time"
)

// A Trace is the event log of a run, with one line per event: time, node and description. Only its SHA-256
// is stored.
type Trace struct {
	sum    hash.Hash
	out    io.Writer // receives each line; may be nil
	Events int
}

func newTrace(out io.Writer) *Trace { return &Trace{sum: sha256.New(), out: out} }

// Addf adds an event. The arguments must format identically in every run.
func (t *Trace) Addf(at time.Duration, node, format string, args ...any) {
	t.Events++
	line := fmt.Appendf(nil, "%.6f %s ", at.Seconds(), node)
	line = append(fmt.Appendf(line, format, args...), '\n')
	t.sum.Write(line)
	if t.out != nil {
		_, _ = t.out.Write(line) // the copy is only for debugging
	}
}

// Hash returns the SHA-256 of all events so far, in hex.
func (t *Trace) Hash() string { return hex.EncodeToString(t.sum.Sum(nil)) }
