package privacy

import (
	"cmp"
	"encoding/csv"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// An Export is the response to a data subject access request.
type Export struct {
	At         time.Time        `json:"at"`
	Node       string           `json:"node"` // the responding node, whose audit log is the source of AccessedBy
	Records    []ExportedRecord `json:"records"`
	AccessedBy []AccessSummary  `json:"accessed_by"`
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

// Export returns all data about the person. For records about someone else, it includes only the fields
// that mention the person.
func (p *Person) Export(at time.Time, node string) (Export, error) {
	out := Export{At: at, Node: node, Records: []ExportedRecord{}, AccessedBy: []AccessSummary{}}
	for _, i := range p.Items {
		record := ExportedRecord{ID: i.Record.ID.String(), Entity: i.Entity.Name, Kind: i.Entity.Label, Part: i.Relation, Deleted: i.Record.Deleted,
			CreatedAt: i.Record.Value(crm.FieldCreatedAt).Time(), Source: i.Record.Value(crm.FieldCreatedBy).Str(), Fields: []ExportedField{}}
		if i.Relation != Mention {
			record.Title = i.Entity.TitleOf(i.Record)
		}
		if err := p.appendFields(&record.Fields, i, i.Record); err != nil {
			return out, err
		}
		history, err := p.view.History(i.Record)
		if err != nil {
			return out, err
		}
		for _, previous := range history {
			if err := p.appendFields(&record.PreviousValues, i, previous); err != nil {
				return out, err
			}
		}
		out.Records = append(out.Records, record)
	}
	return out, nil
}

// appendFields appends the values of a record that may be disclosed to the person.
func (p *Person) appendFields(to *[]ExportedField, i Item, r *crm.Record) error {
	fields := i.Entity.Fields
	if i.Relation == Mention {
		fields = p.identifiers.matchingFields(i.Entity, r)
	}
	for _, f := range fields {
		v := f.Display(r.Value(f.ID))
		if v.IsNull() {
			continue
		}
		display := v.String()
		if target := p.Schema.Entity(f.Target); f.Kind == crm.Link && target != nil {
			linked, err := p.view.Record(target.ID, v.Link())
			if err != nil {
				return err
			}
			if linked != nil {
				display = cmp.Or(target.TitleOf(linked), display)
			}
		}
		*to = append(*to, ExportedField{f.Name, f.Label, display})
	}
	return nil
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
				rows = append(rows, []string{record.Kind, escapeFormula(record.Title), record.CreatedAt.Format(time.DateOnly), escapeFormula(record.Source), escapeFormula(f.Label), escapeFormula(f.Value), []string{"", "yes"}[i], record.Entity + ":" + record.ID})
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
		rows = append(rows, []string{escapeFormula(access.Actor), escapeFormula(access.Action), strconv.Itoa(access.Count), access.First.Format(time.RFC3339), access.Last.Format(time.RFC3339), x.Node})
	}
	return out.WriteAll(rows)
}
