package httpapi

import (
	"bytes"
	"io"
	"net/http"
	"strconv"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt/keyring"
	"github.com/tradepost-crm/tradepost/store"
)

// mediaTypes are those of the formats of an export.
var mediaTypes = map[string]string{
	formatLines: "application/jsonl", importer.CSV: "text/csv; charset=utf-8", importer.Card: "text/vcard; charset=utf-8", importer.Card3: "text/vcard; charset=utf-8",
	importer.Calendar: "text/calendar; charset=utf-8", importer.XLSX: "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet",
}

// formatLines is the format that this package writes itself: each record on a line, as
// the API shows it.
const formatLines = "jsonl"

// export answers GET /api/v1/export?entity=&format=&fields=&filter=&sort=&titles=&raw=&zone=&reveal= with
// a file. It is read page by page, so that no reader, however slow, keeps the store from
// using its pages again: a record that is changed meanwhile is in it once, old or new.
// Who has a session needs a fresh proof for more than a page.
func (s *Server) export(w http.ResponseWriter, r *http.Request, c Caller) error {
	q, err := readParams(r, "entity", "format", "fields", "filter", "sort", "titles", "raw", "zone", "reveal")
	if err != nil {
		return err
	}
	x := exporter{keys: s.cfg.Keys, reveal: q.text("reveal") == "true"}
	if x.reveal {
		if err := c.RequireRecentLogin(s.now()); err != nil {
			return err
		}
	}
	if x.reveal && strings.TrimSpace(r.Header.Get(api.HeaderReason)) == "" {
		return app.Invalid(api.HeaderReason, "say in this header why you have to see what is sealed; it is kept with your name")
	}
	if _, err := s.read(r, c.Actor, func(rd *store.Reader) error { return x.begin(rd, q) }); err != nil {
		return err
	}
	declare(w, x.rd.Emergency())
	if x.reveal {
		w.Header().Set("Trailer", api.HeaderUnreadable)
	}
	unhurried(w)
	w.Header().Set("Content-Type", mediaTypes[x.format])
	out := &hurried{w: w, control: http.NewResponseController(w)}
	for {
		err := c.still()
		if err == nil {
			_, err = s.readAs(r.Context(), c.Actor, crm.Demand{Level: crm.Local}, func(rd *store.Reader) error {
				exportable, err := rd.To(access.Export)
				if err != nil {
					return err
				}
				return x.page(exportable)
			})
		}
		if err == nil && !out.begun && x.list.Cursor != "" {
			err = c.RequireRecentSession(s.now())
		}
		if err == nil {
			s.cost(w, costCarried*len(x.part))
			if !out.begun { // a later page may look at the same again, which is the node's own way
				s.cost(w, x.scanned)
			}
			err = w.(*recorder).look.carry(x.part)
		}
		if err == nil && x.list.Cursor == "" {
			err = x.out.Close(out)
		}
		if err == nil {
			_, err = x.buf.WriteTo(out)
		}
		if err != nil && out.begun {
			s.log.Warn("an export broke off", "error", err)
			panic(http.ErrAbortHandler) // half a file must not look whole
		}
		if x.unreadable > 0 {
			w.Header().Set(api.HeaderUnreadable, strconv.Itoa(x.unreadable))
		}
		if err != nil || x.list.Cursor == "" {
			return err
		}
	}
}

// An exporter writes one export into buf, page by page.
type exporter struct {
	format string
	list   query.List
	out    importer.Writer
	buf    bytes.Buffer
	part   []*crm.Record // that buf holds
	keys   *keyring.Keeper
	reveal bool          // write what is sealed, where the actor may see it
	rd     *store.Reader // of the page that is being written

	scanned    int // records looked at for part
	unreadable int // sealed values that are damaged, or whose keys are not here
}

func (x *exporter) begin(rd *store.Reader, q params) error {
	x.rd = rd
	e, err := app.EntityOf(rd.Schema(), q.text("entity"))
	if err != nil {
		return err
	}
	if may, err := rd.To(access.Export); err != nil {
		return err
	} else if may.Schema().Entity(e.Name) == nil {
		return &crm.Error{Code: crm.CodeForbidden, Item: e.Name, Message: "your role does not let you write these records into a file; ask who may, or an administrator"}
	}
	if x.list, err = listOf(rd.Schema(), e, q, nil); err != nil {
		return err
	}
	x.list.Limit = query.MaxLimit
	fields, err := query.ParseFields(e, q.text("fields"))
	if err != nil {
		return app.InParam("fields", err)
	}
	var names []string
	for _, f := range fields {
		names = append(names, f.Name)
	}
	if x.format = q.text("format"); x.format == "" {
		x.format = importer.CSV
	}
	if x.format == formatLines {
		x.out = &lineWriter{x: x, fields: fields}
		return nil
	}
	x.out, err = importer.NewWriter(&x.buf, e, importer.Order{Format: x.format, Fields: names, Sealed: x.reveal, Titles: q.text("titles") == "true", Raw: q.text("raw") == "true", Zone: q.text("zone")},
		func() *store.Reader { return x.rd })
	return err
}

// page writes the next page, and has list go on behind it.
func (x *exporter) page(rd *store.Reader) error {
	x.rd = rd
	found, err := rd.List(x.list)
	if err != nil {
		return err
	}
	for _, rec := range found.Records {
		if x.reveal {
			if rec, err = x.revealed(rd, rec); err != nil {
				return err
			}
		}
		if err := x.out.Add(rec); err != nil {
			return err
		}
	}
	x.list.Cursor, x.part, x.scanned = found.Next, found.Records, found.Scanned
	return nil
}

// revealed returns the record with the texts of what is sealed, or without that if its reader may not
// reveal it.
func (x *exporter) revealed(rd *store.Reader, rec *crm.Record) (*crm.Record, error) {
	denied := mayReveal(rd, x.list.Entity, rec.ID)
	if denied != nil && crm.CodeOf(denied) != crm.CodeForbidden {
		return nil, denied
	}
	out := rec.Clone()
	for i, c := range out.Cells {
		if c.Value.Kind() != crm.Sealed {
			continue
		}
		out.Cells[i].Value = crm.Value{}
		if denied != nil {
			continue
		}
		text, err := x.keys.Edge(rd, "").Open(rec, c.Field, c.Value)
		switch code := crm.CodeOf(err); {
		case err == nil || code == fieldcrypt.CodeForgotten:
		case code == fieldcrypt.CodeForeign || code == fieldcrypt.CodeNoKeys && x.keys.Sealing() == nil: // the others can be read
			text = api.UnreadableCell
			x.unreadable++
		default:
			return nil, err
		}
		out.Cells[i].Value = crm.TextValue(text)
	}
	return out, nil
}

// A lineWriter writes JSON lines.
type lineWriter struct {
	x      *exporter
	fields []*crm.Field
}

func (l *lineWriter) Add(rec *crm.Record) error {
	v := view{fields: l.fields, rd: l.x.rd}
	l.x.buf.Write(append(appendRecord(l.x.buf.AvailableBuffer(), l.x.list.Entity, rec, &v), '\n'))
	return v.err
}

func (l *lineWriter) Close(io.Writer) error { return nil }
