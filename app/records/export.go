package records

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/store"
)

// MediaTypes maps the formats of an export to their media types.
var MediaTypes = map[string]string{
	formatJSONL:       "application/jsonl",
	importer.CSV:      "text/csv; charset=utf-8",
	importer.VCard4:   "text/vcard; charset=utf-8",
	importer.VCard3:   "text/vcard; charset=utf-8",
	importer.Calendar: "text/calendar; charset=utf-8",
	importer.XLSX:     "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet",
	importer.Parquet:  "application/vnd.apache.parquet",
}

// formatJSONL is the JSON Lines format, which this package writes itself: one record per line, in the
// API's representation.
const formatJSONL = "jsonl"

// costPerExportedRecord is the cost of writing one record to a file, in records examined.
const costPerExportedRecord = 5

// ExportInput is the input of NewExport.
type ExportInput struct {
	Entity string `query:"entity" doc:"Omit it to get the complete archive, as an administrator at a master"`
	Format string `query:"format" doc:"csv (the default), xlsx, parquet, jsonl, vcard, vcard3 or ical"`
	Fields string `query:"fields" doc:"Columns to export; by default, id, updated_at and all importable fields, or all fields in parquet"`
	Selection
	Titles bool `query:"titles" doc:"In csv and xlsx, add a column with the title next to each link; in csv, also the number and currency of each amount"`
	Raw    bool `query:"raw" doc:"In csv, do not escape text that a spreadsheet would run as formulas"`
	Reveal bool `query:"reveal" doc:"Include encrypted values where the caller may reveal them; needs the header Tradepost-Reason"`
}

// An Export writes records to a file. It reads one page at a time, so that a slow receiver does not hold a
// transaction open. A record that changes during the export appears once, with either its old or its new
// values.
type Export struct {
	MediaType        string
	UnreadableValues int    // number of encrypted values so far that were corrupt or whose keys this node lacks
	LeftOut          string // a sentence that says which readable records the file lacks; "" if none

	call   *app.Call
	reveal bool
	list   query.List
	out    importer.Writer
	titled []*crm.Field // the links whose titles out writes
	buf    bytes.Buffer
	rd     *app.Reader // reader for the page that is being written
}

// NewExport validates the input, the caller's permissions and their quota, and returns an Export that is ready to
// write.
func NewExport(ctx context.Context, c *app.Call, in ExportInput) (*Export, error) {
	if in.Reveal {
		if err := c.RequireRevealReason(); err != nil {
			return nil, err
		}
	}
	in.Format = cmp.Or(in.Format, importer.CSV)
	x := &Export{MediaType: MediaTypes[in.Format], call: c, reveal: in.Reveal}
	planned := c.PlanExport()
	err := c.Read(ctx, func(rd *app.Reader) error {
		if err := x.prepare(rd, in); err != nil {
			return err
		}
		if short, err := rd.FindExportShortfall(ctx, x.list.Entity, x.list.Where); err != nil {
			return err
		} else if short != nil {
			x.LeftOut = fmt.Sprintf("The file has %d of the %d records: %s", short.Exportable, short.Readable, short.Limit)
		}
		return x.plan(rd, in, planned)
	})
	if err != nil {
		return nil, err
	}
	return x, planned.Admit()
}

// plan lists the records that the export will disclose, including those whose titles it has.
func (x *Export) plan(rd *app.Reader, in ExportInput, planned *app.ExportPlan) error {
	exportable, err := app.ExportReader(rd.Reader, x.list.Entity)
	if err != nil {
		return err
	}
	add := func(rec *crm.Record) (err error) {
		if planned.Add(in.Entity, rec.ID); len(x.titled) > 0 {
			rec, err = rd.Record(rec.Entity, rec.ID) // see writePage
		}
		for _, f := range x.titled {
			if err == nil && !rec.Value(f.ID).IsNull() {
				planned.AddLinked(f.Target, rec.Value(f.ID).Link())
			}
		}
		return err
	}
	for list := x.list; planned.Limited(); {
		page, err := exportable.ListFunc(list, add)
		if list.Cursor = page.Next; page.Next == "" || err != nil {
			return err
		}
	}
	return nil
}

func (x *Export) prepare(rd *app.Reader, in ExportInput) error {
	x.rd = rd
	e, err := app.EntityOf(rd.Schema(), in.Entity)
	if err != nil {
		return err
	}
	if _, err := app.ExportReader(rd.Reader, e); err != nil {
		return err
	}
	if x.list, err = in.parse(rd, e, nil); err != nil {
		return err
	}
	x.list.Limit = query.MaxLimit
	fields, err := query.ParseFields(e, in.Fields)
	if err != nil {
		return app.WithParam("fields", err)
	}
	if in.Format == formatJSONL {
		x.out = &jsonLinesWriter{x: x, fields: fields}
		return nil
	}
	zone, err := rd.Zone()
	if err != nil {
		return err
	}
	opts := importer.ExportOptions{Format: in.Format, Decrypted: in.Reveal, IncludeLinkTitles: in.Titles, Raw: in.Raw, Zone: zone}
	opts.OnLinkTitle = func(ref crm.RecordRef) { x.rd.DiscloseRefs(ref) }
	for _, f := range fields {
		opts.Fields = append(opts.Fields, f.Name)
	}
	x.out, err = importer.NewWriter(&x.buf, e, opts, func() *store.Reader { return x.rd.Reader })
	x.titled = importer.TitledLinks(x.out)
	return err
}

// Write writes the file. Before each page is written, the caller's access is checked again and the page is
// recorded in the audit log. In a browser session, an export of more than one page requires a recent
// sign-in. After an error, the output is incomplete.
func (x *Export) Write(ctx context.Context, w io.Writer) error {
	c := x.call
	for first := true; first || x.list.Cursor != ""; first = false {
		if err := c.CheckAccess(); err != nil {
			return err
		}
		var page store.Page
		var ids []crm.RecordID
		if err := c.ReadAt(ctx, app.Local, func(rd *app.Reader) (err error) { ids, page, err = x.writePage(rd); return err }); err != nil {
			return err
		}
		if x.list.Cursor = page.Next; first && page.Next != "" {
			if err := c.RequireRecentSession(c.App.Now()); err != nil {
				return err
			}
		}
		c.AddCost(costPerExportedRecord * len(ids))
		if first { // later pages may rescan the same records, which is not charged to the caller
			c.AddCost(page.Scanned)
		}
		if err := c.AuditExport(x.list.Entity.Name, ids); err != nil {
			return err
		}
		if page.Next == "" {
			if err := x.out.Close(w); err != nil {
				return err
			}
		}
		if _, err := x.buf.WriteTo(w); err != nil {
			return err
		}
	}
	return nil
}

// maxExportPageBytes is the size of the output after which a page ends early.
const maxExportPageBytes = 8 << 20

// writePage writes the next page into buf, and returns the IDs of its records.
//
// The export permission determines which records are included, but
// their values are read with the caller's read permission. Reading them in the export scope would drop links to
// entities that the caller may read but not export, and an import of the file would then clear those links.
func (x *Export) writePage(rd *app.Reader) ([]crm.RecordID, store.Page, error) {
	x.rd = rd
	exportable, err := app.ExportReader(rd.Reader, x.list.Entity)
	if err != nil {
		return nil, store.Page{}, err
	}
	e := rd.Schema().EntityByID(x.list.Entity.ID)
	for _, f := range x.list.Entity.Fields {
		if e.FieldByID(f.ID) == nil { // the column would be empty in the remaining rows
			return nil, store.Page{}, &crm.Error{Code: crm.CodeForbidden, Item: f.Name,
				Message: "you lost access to the field during the export; start the export again"}
		}
	}
	var written []crm.RecordID
	page, err := exportable.ListFunc(x.list, func(rec *crm.Record) (err error) {
		if exportable.Restricted() {
			if rec, err = rd.Record(e.ID, rec.ID); err != nil {
				return err
			}
		}
		if x.reveal {
			if rec, err = x.decrypted(rd.Reader, rec); err != nil {
				return err
			}
		}
		written = append(written, rec.ID)
		if err = x.out.Add(rec); err == nil && x.buf.Len() >= maxExportPageBytes {
			return store.ErrPageFull
		}
		return err
	})
	return written, page, err
}

// decrypted returns a copy of the record with its encrypted values decrypted, or rec itself if the user may
// not reveal them.
func (x *Export) decrypted(rd *store.Reader, rec *crm.Record) (*crm.Record, error) {
	allowed, err := app.May(rd, access.Reveal, x.list.Entity, rec.ID)
	if !allowed || err != nil {
		return rec, err
	}
	out, keys := rec.Clone(), x.call.App.Env().Keys
	for i, c := range out.Cells {
		if c.Value.Kind() != crm.Encrypted {
			continue
		}
		text, err := keys.Encryptor(rd, "").Decrypt(rec, c.Field, c.Value)
		switch code := crm.CodeOf(err); {
		case err == nil || code == fieldcrypt.CodeKeyDestroyed:
		case code == fieldcrypt.CodeDecryptionFailed || code == fieldcrypt.CodeNoKeys && keys.CheckCanEncrypt() == nil:
			// Only this value is unreadable, so continue.
			text = api.UnreadableCell
			x.UnreadableValues++
		default:
			return nil, err
		}
		out.Cells[i].Value = crm.TextValue(text)
	}
	return out, nil
}

// A jsonLinesWriter writes one record per line, as JSON.
type jsonLinesWriter struct {
	x      *Export
	fields []*crm.Field
}

func (l *jsonLinesWriter) Add(rec *crm.Record) error {
	v := app.Encoder{Reader: l.x.rd, Fields: l.fields}
	l.x.buf.Write(append(v.Record(l.x.buf.AvailableBuffer(), l.x.list.Entity, rec), '\n'))
	return v.Err
}

func (l *jsonLinesWriter) Close(io.Writer) error { return nil }
