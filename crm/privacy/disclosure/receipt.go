package disclosure

import (
	"fmt"
	"strings"
	"time"
)

// A Receipt reports the progress of an erasure: which nodes have erased the data, and what remains.
type Receipt struct {
	Erasure       string       `json:"erasure"` // its ID
	RequestedAt   time.Time    `json:"requested_at"`
	By            string       `json:"by"`
	Reason        string       `json:"reason,omitempty"`
	Records       int          `json:"records"` // number of records erased, anonymized, or reduced to name and address
	Cleaned       int          `json:"cleaned"` // number of other records from which mentions were removed
	Nodes         []NodeStatus `json:"nodes"`
	Pending       int          `json:"pending"`                    // number of nodes that have not confirmed yet
	SearchedAt    time.Time    `json:"searched_at,omitzero"`       // when the masters last searched for the person
	Remaining     []Held       `json:"held"`                       // what that search found
	Unlisted      int          `json:"unlisted,omitempty"`         // number of further records that it found
	Unsearched    int          `json:"unsearched_files,omitempty"` // number of files, such as images, that it could not read
	RetainedUntil string       `json:"due,omitempty"`              // date on which the last hold expires
	Complete      bool         `json:"complete"`                   // all nodes have confirmed, and the final search found nothing
	IssuedAt      time.Time    `json:"issued_at"`

	IdentifiersKeptUntil time.Time `json:"identifiers_kept_until,omitzero"` // to search what is imported or recovered later
}

// A Held describes one record that still refers to the person, or may.
type Held struct {
	Record string `json:"record"` // entity:id
	Code   Reason `json:"code" enum:"shared,partial,ambiguous,unbounded,linked,file,unsearchable,excluded,others_field,setting,retained"`
	Reason string `json:"reason"`
	Until  string `json:"until,omitempty"` // YYYY-MM-DD
}

// A NodeStatus is the erasure status of a node that existed when the erasure was made.
type NodeStatus struct {
	Node  int64      `json:"node"`
	Site  string     `json:"site"`
	Role  string     `json:"role"`
	State string     `json:"state"` // erased, pending or removed
	At    *time.Time `json:"at,omitempty"`
}

// Text returns the receipt in the form that is signed and printed. It does not identify the erased person.
func (r Receipt) Text() string {
	var b strings.Builder
	line := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }
	formatTime := func(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05 UTC") }
	singleLine := strings.NewReplacer("\n", " ", "\r", " ")
	line("tradepost receipt of erasure %s", r.Erasure)
	line("requested: %s, entered by %s", formatTime(r.RequestedAt), singleLine.Replace(r.By))
	if r.Reason != "" {
		line("reason: %s", singleLine.Replace(r.Reason))
	}
	line("records erased or reduced to what is retained: %d", r.Records)
	line("records with mentions removed: %d", r.Cleaned)
	for _, n := range r.Nodes {
		state := map[string]string{"pending": "erasure not yet confirmed", "removed": "removed from the cluster; its disk must be destroyed"}[n.State]
		if n.At != nil {
			state = "erased, " + formatTime(*n.At)
		}
		line("node %d (%s, %s): %s", n.Node, singleLine.Replace(n.Site), n.Role, state)
	}
	if !r.SearchedAt.IsZero() {
		line("searched again: %s", formatTime(r.SearchedAt))
	}
	for _, held := range r.Remaining {
		if held.Until != "" {
			line("retained until %s: %s, %s", held.Until, held.Record, singleLine.Replace(held.Reason))
		} else {
			line("not erased: %s, %s", held.Record, held.Reason)
		}
	}
	if r.Unlisted > 0 {
		line("further records not erased: %d", r.Unlisted)
	}
	if r.Unsearched > 0 {
		line("files of other records that could not be searched, such as images and PDFs: %d", r.Unsearched)
	}
	if until := r.IdentifiersKeptUntil; !until.IsZero() {
		line("kept encrypted until %s: the person's identifiers, to search work imported from a removed node or recovered after a restore", formatTime(until))
	}
	line("not covered: earlier backups and exports, reasons in audit logs, unfinished imports, names of imported files")
	line("earlier backups keep the data and its encryption keys until they expire; a restore erases it again")
	line("not verified: a PostgreSQL mirror, which applies the erasure only while it runs")
	switch {
	case r.Pending > 0:
		line("state: pending at %d of %d nodes", r.Pending, len(r.Nodes))
	case !r.Complete:
		line("state: erased except for the records listed above")
	default:
		line("state: complete")
	}
	line("issued: %s", formatTime(r.IssuedAt))
	return b.String()
}
