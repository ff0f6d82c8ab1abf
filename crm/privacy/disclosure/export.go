package disclosure

import (
	"encoding/csv"
	"io"
	"slices"
	"strconv"
	"time"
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
	Node       string           `json:"node"` // the responding node, whose audit log is the source of AccessedBy
	Records    []ExportedRecord `json:"records"`
	AccessedBy []AccessSummary  `json:"accessed_by"`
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
	Count  int       `json:"count"`
	First  time.Time `json:"first"`
	Last   time.Time `json:"last"`
}

// AddAccess counts one audit event in the AccessedBy entry for its actor and action.
func (x *Export) AddAccess(actor, action string, at time.Time) {
	i := slices.IndexFunc(x.AccessedBy, func(access AccessSummary) bool { return access.Actor == actor && access.Action == action })
	if i < 0 {
		i, x.AccessedBy = len(x.AccessedBy), append(x.AccessedBy, AccessSummary{Actor: actor, Action: action, First: at})
	}
	x.AccessedBy[i].Count++
	x.AccessedBy[i].Last = at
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
		rows = append(rows, []string{actor, action, strconv.Itoa(access.Count), first, last, x.Node})
	}
	return out.WriteAll(rows)
}
