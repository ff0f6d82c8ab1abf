package privacy

import (
	"cmp"
	"encoding/csv"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/crm/privacy/mention"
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

// maskedText stands for another person in an export.
const maskedText = "(third party)"

// A Viewer is what the caller may see. A store.Reader implements it.
type Viewer interface {
	Schema() *crm.Schema
	FilterRecord(*crm.Record) (*crm.Record, error) // nil if the record is hidden
}

// Export returns the person's own records, and the passages of other records that certainly mention them. It masks the
// names and contact details of other people.
func (d *Data) Export(caller Viewer) (Export, error) {
	out := Export{Records: []ExportedRecord{}, AccessedBy: []AccessSummary{}}
	for _, i := range d.Items {
		r, err := caller.FilterRecord(i.Record.Clone())
		if err != nil {
			return out, err
		}
		record, err := d.exportRecord(i, cmp.Or(caller.Schema().EntityByID(i.Entity.ID), i.Entity), caller)
		switch {
		case err != nil:
			return out, err
		case len(record.Fields)+len(record.PreviousValues) == 0:
		case r == nil || caller.Schema().EntityByID(r.Entity) == nil:
			out.Withheld++
		default:
			out.Records = append(out.Records, record)
		}
	}
	return out, d.maskOthers(out.Records)
}

// exportRecord returns the values of an item. e has the fields that the caller may see.
func (d *Data) exportRecord(i *Item, e *crm.Entity, caller Viewer) (ExportedRecord, error) {
	out := ExportedRecord{ID: i.Record.ID.String(), Entity: e.Name, Kind: e.Label, Part: i.Relation, Deleted: i.Record.Deleted,
		CreatedAt: i.value("created_at").Time(), Source: i.text("created_by"), Fields: []ExportedField{}}
	if i.value("created_at").IsNull() { // a merged record
		out.CreatedAt = i.Record.Stamp.HLC.Time()
	}
	add := func(f *crm.Field, text string, earlier bool) {
		list, field := &out.Fields, ExportedField{f.Name, f.Label, text}
		if earlier {
			list = &out.PreviousValues
		}
		if text != "" && !slices.Contains(*list, field) {
			*list = append(*list, field)
		}
	}
	isWhole := (i.isOwn() || i.isCustomer) && !e.System
	for _, m := range i.Matches {
		if m.Applies() && !e.System && !isWhole && e.FieldByID(m.cell) != nil {
			add(m.Field, m.Sentence(), m.Earlier)
		}
	}
	printed, err := d.printedDetails(i, caller.Schema())
	if err != nil {
		return out, err
	}
	out.Fields = append(out.Fields, printed...)
	if i.Relation == Document && e.Field("number") != nil {
		add(e.Field("number"), i.text("number"), false)
	}
	if !isWhole {
		return out, nil
	}
	out.Title = e.TitleOf(i.Record)
	history, err := d.view.History(i.Record)
	for age, state := range append([]*crm.Record{i.Record}, history...) {
		for _, f := range e.Fields {
			text, err := d.display(Row{e, state}, f, caller)
			if err != nil {
				return out, err
			}
			add(f, text, age > 0)
		}
	}
	return out, err
}

// printedDetails returns what an issued document copied from the person's records, as far as the schema has those fields.
func (d *Data) printedDetails(i *Item, s *crm.Schema) (out []ExportedField, err error) {
	snapshot, err := derive.StoredSnapshot(i.Entity, i.Record)
	if snapshot == nil {
		return nil, err
	}
	for _, e := range s.Entities {
		if !d.person.has(i.link(d.view, e.Name)) {
			continue
		}
		for _, f := range e.Fields {
			key := e.Name + "." + f.Name
			if text := cmp.Or(snapshot.Texts[key], crm.AddressValue(snapshot.Addresses[key]).String()); text != "" {
				out = append(out, ExportedField{key, f.Label, text})
			}
		}
	}
	return out, nil
}

// display returns a value of one of the person's records as text.
func (d *Data) display(r Row, f *crm.Field, caller Viewer) (string, error) {
	v := f.Display(r.Record.Value(f.ID))
	if v.IsNull() || f.Internal {
		return "", nil
	}
	linked, err := d.view.load(r.link(d.view, f.Name))
	if linked.Record == nil {
		return v.String(), err
	}
	if linked.Entity.IsPerson() && !d.person.has(linked.Record.Ref()) {
		return maskedText, nil
	}
	shown, err := caller.FilterRecord(linked.Record.Clone())
	if shown == nil {
		return v.String(), err
	}
	return cmp.Or(linked.Entity.TitleOf(shown), v.String()), err
}

func (d *Data) maskOthers(records []ExportedRecord) error {
	var texts []*string
	for i := range records {
		texts = append(texts, &records[i].Title)
		for _, list := range [][]ExportedField{records[i].Fields, records[i].PreviousValues} {
			for j := range list {
				texts = append(texts, &list[j].Value)
			}
		}
	}
	masker := mention.NewMasker(d.person.Matcher)
	for _, text := range texts {
		masker.AddText(*text)
	}
	err := d.person.forEachOther(d.view, func(r Row, ids []mention.Identifier) {
		if r.Entity.IsPerson() {
			masker.AddOthers(ids)
		}
	})
	for _, text := range texts {
		*text = masker.Mask(*text, maskedText)
	}
	return err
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
