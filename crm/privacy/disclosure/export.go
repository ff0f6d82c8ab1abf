package disclosure

import (
	"encoding/csv"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/tradepost-crm/tradepost/crm/csvcell"
)

// A Relation says how a record relates to a person.
type Relation string

// The relations.
const (
	Self     Relation = "person"   // the person, or an account that belongs only to them
	Related  Relation = "about"    // a record that is theirs, such as an activity, a case or a consent
	Document Relation = "document" // a business document that links to them, such as an order or an invoice
	Mention  Relation = "mention"  // a record about something else that mentions them, or may
)

// An Export is the response to a data subject access request.
type Export struct {
	At         time.Time        `json:"at"`
	Node       string           `json:"node"` // the responding node
	Records    []ExportedRecord `json:"records"`
	AccessedBy []AccessSummary  `json:"accessed_by"`
	Logs       []LogCoverage    `json:"logs,omitempty"`     // the audit logs that AccessedBy includes, besides that of Node
	Withheld   int              `json:"withheld,omitempty"` // number of records left out because the caller may not read them
}

// An ExportedRecord is one record in human-readable form.
type ExportedRecord struct {
	ID             string          `json:"id"`
	Entity         string          `json:"entity"`
	Kind           string          `json:"kind"` // the entity's label
	Title          string          `json:"title,omitempty"`
	Part           Relation        `json:"part"`
	Deleted        bool            `json:"deleted,omitempty"` // it is in the recycle bin
	CreatedAt      time.Time       `json:"created_at"`
	Source         string          `json:"source"` // the user or process that created it
	Fields         []ExportedField `json:"fields"`
	PreviousValues []ExportedField `json:"previous_values,omitempty"` // earlier values that the node still stores
}

// An ExportedField is one field value.
type ExportedField struct {
	Name  string `json:"name"`
	Label string `json:"label"`
	Value string `json:"value"`
}

// An AccessSummary counts how often one actor viewed or changed the person's data.
type AccessSummary struct {
	Actor  string    `json:"actor"`
	Action string    `json:"action"`
	Site   string    `json:"site,omitempty"`
	Count  int       `json:"count"`
	First  time.Time `json:"first"`
	Last   time.Time `json:"last"`
}

// A LogCoverage says how much of another node's audit log a master has.
type LogCoverage struct {
	Node          int64     `json:"node"`
	Site          string    `json:"site,omitempty"`
	Entries       int64     `json:"entries"`
	CompleteUntil time.Time `json:"complete_until,omitzero" doc:"Any later entries have not arrived; omitted if none has"`
	Missing       int64     `json:"missing,omitempty" doc:"Number of earlier entries that have not arrived"`
	Forked        bool      `json:"forked,omitempty" doc:"The node has sent several versions of its log, which are all included"`
	Gaps          []LogGap  `json:"gaps,omitempty" doc:"Periods whose entries were lost with a disk, as between a backup and its restore"`
}

// A LogGap is the period between the last known state of a node's log and the first entry of its next log.
type LogGap struct {
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
}

func (c LogCoverage) String() string {
	text := fmt.Sprintf("node %d", c.Node)
	if c.Site != "" {
		text += " at " + c.Site
	}
	if c.CompleteUntil.IsZero() {
		return text + ": nothing received yet"
	}
	format := func(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05 UTC") }
	text += ": complete up to " + format(c.CompleteUntil)
	for _, gap := range c.Gaps {
		text += fmt.Sprintf("; any entries between %s and %s were lost with its disk", format(gap.From), format(gap.To))
	}
	if c.Missing > 0 {
		text += fmt.Sprintf("; earlier entries that are missing: %d", c.Missing)
	}
	if c.Forked {
		text += "; has several versions, which are all included"
	}
	return text
}

// AddAccess counts one audit event in the AccessedBy entry for its actor, action and site.
func (x *Export) AddAccess(actor, action, site string, at time.Time) {
	i := slices.IndexFunc(x.AccessedBy, func(a AccessSummary) bool { return a.Actor == actor && a.Action == action && a.Site == site })
	if i < 0 {
		i, x.AccessedBy = len(x.AccessedBy), append(x.AccessedBy, AccessSummary{Actor: actor, Action: action, Site: site, First: at, Last: at})
	}
	access := &x.AccessedBy[i]
	if access.Count++; at.Before(access.First) {
		access.First = at
	} else if at.After(access.Last) {
		access.Last = at
	}
}

// WriteCSV writes the records as CSV, one row per value, escaped for safe use in a spreadsheet.
func (x Export) WriteCSV(w io.Writer) error {
	out := csv.NewWriter(w)
	rows := [][]string{{"kind", "title", "since", "from", "field", "value", "earlier", "record"}}
	for _, record := range x.Records {
		for i, list := range [][]ExportedField{record.Fields, record.PreviousValues} {
			for _, f := range list {
				since, earlier := record.CreatedAt.Format(time.DateOnly), []string{"", "yes"}[i]
				rows = append(rows, []string{
					record.Kind, escapeFormula(record.Title), since, escapeFormula(record.Source),
					escapeFormula(f.Label), escapeFormula(f.Value), earlier, record.Entity + ":" + record.ID,
				})
			}
		}
	}
	return out.WriteAll(rows)
}

// escapeFormula keeps a spreadsheet from interpreting s as a formula.
func escapeFormula(s string) string {
	s = csvcell.EscapeInner(s)
	if s != "" && slices.Contains([]byte("=+-@\t\r"), s[0]) {
		return "'" + s
	}
	return s
}

// WriteAccessLog writes the access summaries as CSV.
func (x Export) WriteAccessLog(w io.Writer) error {
	out := csv.NewWriter(w)
	rows := [][]string{{"seen by", "what", "times", "first", "last", "at"}}
	for _, access := range x.AccessedBy {
		actor, action := escapeFormula(access.Actor), escapeFormula(access.Action)
		first, last := access.First.Format(time.RFC3339), access.Last.Format(time.RFC3339)
		rows = append(rows, []string{actor, action, strconv.Itoa(access.Count), first, last, access.Site})
	}
	for _, log := range x.Logs {
		rows = append(rows, []string{"", "audit log of " + log.String(), "", "", "", log.Site})
	}
	return out.WriteAll(rows)
}
