package records

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"strings"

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
	formatLines: "application/jsonl", importer.CSV: "text/csv; charset=utf-8", importer.Card: "text/vcard; charset=utf-8", importer.Card3: "text/vcard; charset=utf-8",
	importer.Calendar: "text/calendar; charset=utf-8", importer.XLSX: "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet",
}

// formatLines is the format that this package writes itself: each record on a line, as
// the API shows it.
const formatLines = "jsonl"

// costExported is the cost of writing one record to a file, in records examined.
const costExported = 5

// ExportInput is the input of NewExport.
type ExportInput struct {
	Entity string `query:"entity" required:"true"`
	Format string `query:"format" doc:"csv (the default), xlsx, jsonl, vcard, vcard3 or ical"`
	Fields string `query:"fields" doc:"Columns; by default all that an import may write"`
	Selection
	Titles bool   `query:"titles" doc:"In csv and xlsx, add a column with the title beside each link"`
	Raw    bool   `query:"raw" doc:"In csv, do not escape texts that a spreadsheet would run as formulas"`
	Zone   string `query:"zone" doc:"Time zone of a calendar"`
	Reveal bool   `query:"reveal" doc:"Include encrypted values where the caller may reveal them; needs the header Tradepost-Reason"`
}

// An Export writes records to a file. It reads one page at a time, so that a slow receiver does not
// hold a transaction open. A record that changes meanwhile appears once, old or new.
type Export struct {
	MediaType  string
	Unreadable int // encrypted values written so far that are damaged, or whose keys are not here

	call   *app.Call
	reveal bool
	list   query.List
	out    importer.Writer
	buf    bytes.Buffer
	rd     *app.Reader // of the page that is being written
}

// NewExport validates an export.
func NewExport(ctx context.Context, c *app.Call, in ExportInput) (*Export, error) {
	if in.Reveal {
		if err := c.RequireRecentLogin(c.App.Now()); err != nil {
			return nil, err
		}
		if strings.TrimSpace(c.Reason) == "" {
			return nil, app.Invalid(api.HeaderReason, "say in this header why you have to see what is sealed; it is kept with your name")
		}
	}
	in.Format = cmp.Or(in.Format, importer.CSV)
	x := &Export{MediaType: MediaTypes[in.Format], call: c, reveal: in.Reveal}
	return x, c.Read(ctx, func(rd *app.Reader) error { return x.begin(rd, in) })
}

func (x *Export) begin(rd *app.Reader, in ExportInput) error {
	x.rd = rd
	e, err := app.EntityOf(rd.Schema(), in.Entity)
	if err != nil {
		return err
	}
	if _, err := app.Exportable(rd.Reader, e); err != nil {
		return err
	}
	if x.list, err = in.parse(rd.Schema(), e, nil); err != nil {
		return err
	}
	x.list.Limit = query.MaxLimit
	fields, err := query.ParseFields(e, in.Fields)
	if err != nil {
		return app.InParam("fields", err)
	}
	if in.Format == formatLines {
		x.out = &lineWriter{x: x, fields: fields}
		return nil
	}
	order := importer.Order{Format: in.Format, Sealed: in.Reveal, Titles: in.Titles, Raw: in.Raw, Zone: in.Zone}
	for _, f := range fields {
		order.Fields = append(order.Fields, f.Name)
	}
	x.out, err = importer.NewWriter(&x.buf, e, order, func() *store.Reader { return x.rd.Reader })
	return err
}

// Write writes the file. Each page is in the audit log before it is written, and the caller's
// access is checked again for each. More than one page needs a recent sign-in of a browser session.
// After an error, what was written is not a whole file.
func (x *Export) Write(ctx context.Context, w io.Writer) error {
	c := x.call
	for first := true; first || x.list.Cursor != ""; first = false {
		if err := c.Admitted(); err != nil {
			return err
		}
		var page store.Page
		if err := c.ReadAt(ctx, app.Local, func(rd *app.Reader) (err error) { page, err = x.page(rd); return err }); err != nil {
			return err
		}
		if x.list.Cursor = page.Next; first && page.Next != "" {
			if err := c.RequireRecentSession(c.App.Now()); err != nil {
				return err
			}
		}
		c.Cost(costExported * len(page.Records))
		if first { // later pages may examine the same records again, which is not the caller's doing
			c.Cost(page.Scanned)
		}
		if err := c.Exporting(page.Records); err != nil {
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

// page writes the next page into buf.
func (x *Export) page(rd *app.Reader) (store.Page, error) {
	exportable, err := rd.To(access.Export)
	if err != nil {
		return store.Page{}, err
	}
	x.rd = &app.Reader{Reader: exportable, Call: rd.Call}
	found, err := exportable.List(x.list)
	if err != nil {
		return found, err
	}
	for _, rec := range found.Records {
		if x.reveal {
			if rec, err = x.revealed(exportable, rec); err != nil {
				return found, err
			}
		}
		if err := x.out.Add(rec); err != nil {
			return found, err
		}
	}
	return found, nil
}

// revealed returns the record with the texts of what is sealed, or without that if its reader may not
// reveal it.
func (x *Export) revealed(rd *store.Reader, rec *crm.Record) (*crm.Record, error) {
	allowed, err := app.May(rd, access.Reveal, x.list.Entity, rec.ID)
	if err != nil {
		return nil, err
	}
	out, keys := rec.Clone(), x.call.App.Env().Keys
	for i, c := range out.Cells {
		if c.Value.Kind() != crm.Sealed {
			continue
		}
		out.Cells[i].Value = crm.Value{}
		if !allowed {
			continue
		}
		text, err := keys.Edge(rd, "").Open(rec, c.Field, c.Value)
		switch code := crm.CodeOf(err); {
		case err == nil || code == fieldcrypt.CodeForgotten:
		case code == fieldcrypt.CodeForeign || code == fieldcrypt.CodeNoKeys && keys.Sealing() == nil: // the others can be read
			text = api.UnreadableCell
			x.Unreadable++
		default:
			return nil, err
		}
		out.Cells[i].Value = crm.TextValue(text)
	}
	return out, nil
}

// A lineWriter writes JSON lines.
type lineWriter struct {
	x      *Export
	fields []*crm.Field
}

func (l *lineWriter) Add(rec *crm.Record) error {
	v := app.Encoder{Reader: l.x.rd, Fields: l.fields}
	l.x.buf.Write(append(v.Record(l.x.buf.AvailableBuffer(), l.x.list.Entity, rec), '\n'))
	return v.Err
}

func (l *lineWriter) Close(io.Writer) error { return nil }
