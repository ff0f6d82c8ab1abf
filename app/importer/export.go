package importer

import (
	"cmp"
	"encoding/csv"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app/importer/vobject"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/flat"
	"github.com/tradepost-crm/tradepost/crm/money"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/store"
)

// The export formats.
const (
	CSV      = "csv"
	XLSX     = "xlsx"
	Parquet  = "parquet"
	VCard4   = "vcard"
	VCard3   = "vcard3"
	Calendar = "ical"
)

// Formats lists the export formats that this package writes.
var Formats = []string{CSV, XLSX, Parquet, VCard4, VCard3, Calendar}

// ExportOptions configures an export.
type ExportOptions struct {
	Format            string
	Fields            []string // names; nil selects id, updated_at and the importable fields, or all for Parquet. vCards and calendars have a fixed set
	Decrypted         bool     // the records contain decrypted values; otherwise encrypted fields are omitted
	IncludeLinkTitles bool     // CSV and XLSX: add a column with the target's title after each link; CSV also splits each amount
	Raw               bool     // CSV only: do not escape text that a spreadsheet would treat as a formula

	Zone *time.Location // for all-day events in a calendar, and for times in a workbook; nil is UTC

	OnLinkTitle func(crm.RecordRef) // called with each linked record whose title is written; may be nil
}

// A Writer writes records to a file.
type Writer interface {
	Add(*crm.Record) error
	// Close flushes the remaining output. A workbook is written only at this point.
	Close(io.Writer) error
}

// NewWriter returns a Writer that exports to w. reader provides the titles of linked records.
func NewWriter(w io.Writer, e *crm.Entity, o ExportOptions, reader func() *store.Reader) (Writer, error) {
	o.Zone = cmp.Or(o.Zone, time.UTC)
	if o.OnLinkTitle == nil {
		o.OnLinkTitle = func(crm.RecordRef) {}
	}
	switch o.Format {
	case CSV, XLSX, Parquet:
	case VCard4, VCard3, Calendar:
		return newVObjectWriter(w, e, o, reader)
	default:
		return nil, usageError("--format", "%q is not one of %s", o.Format, strings.Join(append(slices.Clone(Formats), "jsonl"), ", "))
	}
	c, err := columnsOf(e, o.Fields, o.Decrypted)
	if err != nil {
		return nil, err
	}
	if o.Format == Parquet {
		if o.Fields == nil {
			c.fields = flat.Fields(e, o.Decrypted)
		}
		return newParquetWriter(w, e, c.fields), nil
	}
	if o.IncludeLinkTitles {
		c.reader, c.onTitle = reader, o.OnLinkTitle
	}
	if o.Format == XLSX {
		return newWorkbookWriter(c, o.Zone)
	}
	c.splitsAmounts = o.IncludeLinkTitles
	out := &csvWriter{columns: c, w: csv.NewWriter(w), raw: o.Raw}
	return out, out.w.Write(c.header())
}

// TitledLinks returns the link fields for which w writes the title of the target.
func TitledLinks(w Writer) []*crm.Field {
	if w, ok := w.(interface{ titledLinks() []*crm.Field }); ok {
		return w.titledLinks()
	}
	return nil
}

func (c columns) titledLinks() []*crm.Field {
	return slices.DeleteFunc(slices.Clone(c.fields), func(f *crm.Field) bool { return !c.hasTitle(f) })
}

func (w *vobjectWriter) titledLinks() (links []*crm.Field) {
	for _, c := range w.columns {
		if c.target != 0 {
			links = append(links, c.field)
		}
	}
	return links
}

// columns holds the fields of an exported table, in order.
type columns struct {
	fields  []*crm.Field
	reader  func() *store.Reader // provides link titles; nil omits them
	onTitle func(crm.RecordRef)

	splitsAmounts bool // each amount is followed by its number and its currency, so that a spreadsheet can sum it
}

// These suffixes end the header of a column that shows a link target's title, or a part of an amount. Imports ignore
// such columns, and use the link or the amount.
const (
	titleSuffix    = "_title"
	numberSuffix   = "_as_number"
	currencySuffix = "_in_currency"
)

func (c columns) hasTitle(f *crm.Field) bool { return c.reader != nil && f.Kind == crm.Link }

func (c columns) title(f *crm.Field, v crm.Value) (string, error) {
	target := c.reader().Schema().Entity(f.Target)
	if v.IsNull() || target == nil {
		return "", nil
	}
	c.onTitle(target.Ref(v.Link()))
	return c.reader().Title(target.ID, v.Link())
}

func columnsOf(e *crm.Entity, names []string, decrypted bool) (c columns, err error) {
	for _, name := range names {
		f := e.Field(name)
		if f == nil {
			return c, &crm.Error{Code: crm.CodeUnknownField, Item: name, Message: e.Name + " has no such field" + query.Suggest(name, fieldNames(e))}
		}
		if f.Kind == crm.Encrypted && !decrypted {
			return c, usageError("--fields", "%s is encrypted; to export it, pass --reveal with a reason, if your role allows that", name)
		}
		c.fields = append(c.fields, f)
	}
	if names == nil {
		c.fields = slices.DeleteFunc(append(e.ActiveFields(), e.FieldByID(crm.FieldCreatedAt)), func(f *crm.Field) bool {
			return f.ReadOnly && !f.Historical || f.Kind == crm.File || f.Kind == crm.Encrypted && !decrypted
		})
		c.fields = slices.Insert(c.fields, 0, e.FieldByID(crm.FieldIDField))
		if !e.System { // an import of the file keeps the changes that were made after this time
			c.fields = append(c.fields, e.FieldByID(crm.FieldUpdatedAt))
		}
	}
	return c, nil
}

// header returns the field names, so that the file can be imported again.
func (c columns) header() (out []string) {
	for _, f := range c.fields {
		if f.Kind != crm.Address {
			out = append(out, f.Name)
			if c.hasTitle(f) {
				out = append(out, f.Name+titleSuffix)
			}
			if c.splitsAmounts && f.Money {
				out = append(out, f.Name+numberSuffix, f.Name+currencySuffix)
			}
			continue
		}
		for _, part := range addressPartNames {
			out = append(out, f.Name+"."+part)
		}
	}
	return out
}

func addressValues(v crm.Value) []string {
	a := v.Address()
	return []string{a.Street, a.City, a.State, a.PostalCode, a.Country}
}

// cellText returns the text of v, or a placeholder if v is still encrypted.
func cellText(v crm.Value) string {
	if v.Kind() == crm.Encrypted {
		return api.EncryptedCell
	}
	return v.String()
}

// isUnrevealed reports whether a cell stands for an encrypted value that the export could not show.
func isUnrevealed(f *crm.Field, text string) bool {
	return f.Kind == crm.Encrypted && (text == api.EncryptedCell || text == api.UnreadableCell)
}

// equalInFile reports whether two values of f differ at most in ways that a file does not preserve: line
// endings, surrounding spaces, separators inside an element of a set, and an omitted currency.
func equalInFile(f *crm.Field, a, b crm.Value) bool {
	if a.Equal(b) {
		return true
	}
	switch f.Kind {
	case crm.Decimal:
		return money.OrIn(a, b.Currency()).Equal(money.OrIn(b, a.Currency()))
	case crm.Text:
		return equalText(a.Str(), b.Str())
	case crm.Address:
		return slices.EqualFunc(addressValues(a), addressValues(b), equalText)
	case crm.Choices:
		x, errA := f.ParseText(a.String())
		y, errB := f.ParseText(b.String())
		return errA == nil && errB == nil && x.Equal(y)
	}
	return false
}

var lineEndings = strings.NewReplacer("\r\n", "\n", "\r", "\n")

func equalText(a, b string) bool {
	if a, b = strings.TrimSpace(a), strings.TrimSpace(b); a == "" || b == "" { // as for every value of a new record
		return a == b
	}
	return lineEndings.Replace(a) == lineEndings.Replace(b)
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
		v := f.Display(rec.Value(f.ID))
		switch {
		case f.Kind == crm.Address:
			for _, s := range addressValues(v) {
				w.cells = append(w.cells, w.escape(s, f.Kind))
			}
		case isText(f.Kind):
			w.cells = append(w.cells, w.escape(cellText(v), f.Kind))
		case v.Kind() == crm.Decimal:
			w.cells = append(w.cells, exportedNumber(f, v))
		default:
			w.cells = append(w.cells, v.String())
		}
		if w.splitsAmounts && f.Money {
			number, currency := "", ""
			if v.Kind() == crm.Decimal {
				number, currency = v.Number(), v.Currency()
			}
			w.cells = append(w.cells, number, currency)
		}
		if w.hasTitle(f) {
			title, err := w.title(f, v)
			if err != nil {
				return err
			}
			w.cells = append(w.cells, w.escape(title, crm.Text))
		}
	}
	return w.w.Write(w.cells)
}

func (w *csvWriter) escape(s string, k crm.Kind) string {
	if w.raw {
		return escapeForImport(s)
	}
	return EscapeFormula(s, k)
}

func isText(k crm.Kind) bool {
	switch k {
	case crm.Text, crm.Choice, crm.Choices, crm.Email, crm.Phone, crm.URL, crm.Encrypted:
		return true
	}
	return false
}

func (w *csvWriter) Close(io.Writer) error {
	w.w.Flush()
	return w.w.Error()
}

// A vobjectWriter writes records as vCards or calendar entries.
type vobjectWriter struct {
	w       *vobject.Writer
	columns []vobjectColumn
	reader  func() *store.Reader
	onTitle func(crm.RecordRef)
}

// A vobjectColumn maps a vCard or calendar column to a field.
type vobjectColumn struct {
	field  *crm.Field // nil if the entity has no such field
	part   catalog.AddressPart
	target crm.EntityID // the entity that a link field refers to
}

func newVObjectWriter(w io.Writer, e *crm.Entity, o ExportOptions, reader func() *store.Reader) (Writer, error) {
	if o.Fields != nil {
		return nil, usageError("--fields", "vCard and calendar exports have a fixed set of fields; omit the flag, or export csv")
	}
	t := vobject.Table(e.Name)
	if t.Columns() == nil || (t == vobject.Activities) != (o.Format == Calendar) {
		return nil, usageError("--format", "vcard supports contacts and accounts, and ical supports activities; use csv for %s", e.Name)
	}
	version := "4.0"
	if o.Format == VCard3 {
		version = "3.0"
	}
	out := &vobjectWriter{w: vobject.NewWriter(w, t, version, o.Zone), reader: reader, onTitle: o.OnLinkTitle}
	for _, column := range t.Columns() {
		name, part, _ := strings.Cut(strings.TrimSuffix(column, "?"), ".")
		c := vobjectColumn{field: e.Field(name), part: catalog.AddressPart(part)}
		if c.field != nil && c.field.Kind == crm.Link {
			if targetEntity := reader().Schema().Entity(c.field.Target); targetEntity != nil {
				c.target = targetEntity.ID
			}
		}
		out.columns = append(out.columns, c)
	}
	return out, nil
}

// Add writes a record. A record without an external_id is identified by its id.
func (w *vobjectWriter) Add(rec *crm.Record) (err error) {
	cells := make([]string, len(w.columns))
	for i, c := range w.columns {
		if c.field == nil {
			continue
		}
		v := rec.Value(c.field.ID)
		switch c.field.Kind {
		case crm.Link:
			if !v.IsNull() {
				cells[i], err = w.liveTitle(c.target, v.Link())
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
	if cells[0] == "" { // the first column is external_id
		cells[0] = rec.ID.String()
	}
	return w.w.Write(cells)
}

// liveTitle returns the title of a link's target, or "" if the target is deleted or not visible. An import
// keeps a link that a card omits, whereas the name of a deleted record could match another one.
func (w *vobjectWriter) liveTitle(e crm.EntityID, id crm.RecordID) (string, error) {
	rd := w.reader()
	target, err := rd.Record(e, id)
	if target == nil || target.Deleted || err != nil {
		return "", err
	}
	w.onTitle(target.Ref())
	return rd.Schema().EntityByID(e).TitleOf(target), nil
}

func (w *vobjectWriter) Close(io.Writer) error { return w.w.Close() }
