package importer

import (
	"encoding/csv"
	"io"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app/importer/vobject"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/store"
)

// The formats of an export.
const (
	CSV      = "csv"
	XLSX     = "xlsx"
	Card     = "vcard"
	Card3    = "vcard3"
	Calendar = "ical"
)

// Formats are all formats of an export that this package writes.
var Formats = []string{CSV, XLSX, Card, Card3, Calendar}

// An Order says what an export writes.
type Order struct {
	Format string
	Fields []string // names; nil: all that an import may write. Cards and calendars have theirs
	Sealed bool     // records come with the texts of sealed fields; else these are left out
	Titles bool     // of CSV and workbooks: with a column beside each link for what people call the record
	Raw    bool     // of CSV: texts that a spreadsheet would take for formulas go as they are
	Zone   string   // of calendars: whose days are written as whole days; "" is UTC
}

// A Writer writes records into a file.
type Writer interface {
	Add(*crm.Record) error
	// Close writes what is left to write. Of a workbook that is all of it.
	Close(io.Writer) error
}

// NewWriter returns the Writer of an Order, which writes to w. The titles of what records
// link to are read from what reader returns.
func NewWriter(w io.Writer, e *crm.Entity, o Order, reader func() *store.Reader) (Writer, error) {
	if err := (api.ImportSpec{Zone: o.Zone}).Validate(); err != nil {
		return nil, err
	}
	switch o.Format {
	case CSV, XLSX:
	case Card, Card3, Calendar:
		return newCards(w, e, o, reader)
	default:
		return nil, misuse("--format", "%q is none of %s", o.Format, strings.Join(append(slices.Clone(Formats), "jsonl"), ", "))
	}
	c, err := columnsOf(e, o.Fields, o.Sealed)
	if err != nil {
		return nil, err
	}
	if o.Titles {
		c.reader = reader
	}
	if o.Format == XLSX {
		return newWorkbook(c)
	}
	out := &csvWriter{columns: c, w: csv.NewWriter(w), raw: o.Raw}
	return out, out.w.Write(c.header())
}

// Columns are the fields that a table has, in its order.
type columns struct {
	fields []*crm.Field
	reader func() *store.Reader // of the titles of links; nil: they are left out
}

// titled ends the header of a column that tells people where the link beside it leads. An
// import goes by the link.
const titled = "_title"

func (c columns) hasTitle(f *crm.Field) bool { return c.reader != nil && f.Kind == crm.Link }

func (c columns) title(f *crm.Field, v crm.Value) (string, error) {
	target := c.reader().Schema().Entity(f.Target)
	if v.IsNull() || target == nil {
		return "", nil
	}
	return c.reader().Title(target.ID, v.Link())
}

func columnsOf(e *crm.Entity, names []string, sealed bool) (c columns, err error) {
	for _, name := range names {
		f := e.Field(name)
		if f == nil {
			return c, &crm.Error{Code: crm.CodeUnknownField, Item: name, Message: e.Name + " has no such field" + query.Suggest(name, fieldNames(e))}
		}
		if f.Kind == crm.Sealed && !sealed {
			return c, misuse("--fields", "%s is sealed; --reveal writes it, with a reason, if your role lets you", name)
		}
		c.fields = append(c.fields, f)
	}
	if names == nil {
		c.fields = slices.DeleteFunc(e.Shown(), func(f *crm.Field) bool { return f.ReadOnly || f.Kind == crm.File || f.Kind == crm.Sealed && !sealed })
	}
	return c, nil
}

// header has the names of the fields, so that an import takes the file back.
func (c columns) header() (out []string) {
	for _, f := range c.fields {
		if f.Kind != crm.Address {
			out = append(out, f.Name)
			if c.hasTitle(f) {
				out = append(out, f.Name+titled)
			}
			continue
		}
		for _, part := range parts {
			out = append(out, f.Name+"."+part)
		}
	}
	return out
}

func partsOf(v crm.Value) []string {
	a := v.Address()
	return []string{a.Street, a.City, a.State, a.PostalCode, a.Country}
}

type csvWriter struct {
	columns
	w     *csv.Writer
	raw   bool
	cells []string
}

func (w *csvWriter) Add(rec *crm.Record) error {
	w.cells = w.cells[:0]
	for _, f := range w.fields {
		v := rec.Value(f.ID)
		switch {
		case f.Kind == crm.Address:
			for _, s := range partsOf(v) {
				w.cells = append(w.cells, w.guarded(s, f.Kind))
			}
		case isText(f.Kind):
			w.cells = append(w.cells, w.guarded(v.String(), f.Kind))
		default:
			w.cells = append(w.cells, v.String())
		}
		if w.hasTitle(f) {
			title, err := w.title(f, v)
			if err != nil {
				return err
			}
			w.cells = append(w.cells, w.guarded(title, crm.Text))
		}
	}
	return w.w.Write(w.cells)
}

func (w *csvWriter) guarded(s string, k crm.Kind) string {
	if w.raw {
		return marked(s)
	}
	return Guard(s, k)
}

func isText(k crm.Kind) bool {
	switch k {
	case crm.Text, crm.Choice, crm.Choices, crm.Email, crm.Phone, crm.URL, crm.Sealed:
		return true
	}
	return false
}

func (w *csvWriter) Close(io.Writer) error {
	w.w.Flush()
	return w.w.Error()
}

// A cardWriter writes records for address books and calendars.
type cardWriter struct {
	w       *vobject.Writer
	columns []cardColumn
	reader  func() *store.Reader
}

// A cardColumn is what a column of a contact file takes of a record.
type cardColumn struct {
	field  *crm.Field // nil: the entity has no such field
	part   catalog.Part
	target crm.EntityID // of a link
}

func newCards(w io.Writer, e *crm.Entity, o Order, reader func() *store.Reader) (Writer, error) {
	if o.Fields != nil {
		return nil, misuse("--fields", "what a card or an entry has is settled; leave it out, or export csv")
	}
	t := vobject.Table(e.Name)
	if t.Columns() == nil || (t == vobject.Activities) != (o.Format == Calendar) {
		return nil, misuse("--format", "vcard takes contacts and accounts, ical takes activities; neither suits %s, which csv does", e.Name)
	}
	version := "4.0"
	if o.Format == Card3 {
		version = "3.0"
	}
	out := &cardWriter{w: vobject.NewWriter(w, t, version, zoneOf(api.ImportSpec{Zone: o.Zone})), reader: reader}
	for _, column := range t.Columns() {
		name, part, _ := strings.Cut(strings.TrimSuffix(column, "?"), ".")
		c := cardColumn{field: e.Field(name), part: catalog.Part(part)}
		if c.field != nil && c.field.Kind == crm.Link {
			if to := reader().Schema().Entity(c.field.Target); to != nil {
				c.target = to.ID
			}
		}
		out.columns = append(out.columns, c)
	}
	return out, nil
}

// Add writes a record. One that has no key of its own goes by its id.
func (w *cardWriter) Add(rec *crm.Record) (err error) {
	cells := make([]string, len(w.columns))
	for i, c := range w.columns {
		if c.field == nil {
			continue
		}
		v := rec.Value(c.field.ID)
		switch c.field.Kind {
		case crm.Link:
			if !v.IsNull() {
				cells[i], err = w.reader().Title(c.target, v.Link())
			}
		case crm.Address:
			cells[i] = c.part.Of(v.Address())
		default:
			cells[i] = v.String()
		}
		if err != nil {
			return err
		}
	}
	if cells[0] == "" { // external_id
		cells[0] = rec.ID.String()
	}
	return w.w.Write(cells)
}

func (w *cardWriter) Close(io.Writer) error { return w.w.Close() }
