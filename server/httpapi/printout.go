package httpapi

import (
	"bytes"
	"cmp"
	"context"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/reports"
	"github.com/tradepost-crm/tradepost/app/reports/render"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/crm/report"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/web"
)

// A printout is what goes into one file: a report, or the cards of a dashboard.
type printout struct {
	title   string
	page    string // its path in the app
	parts   []printoutPart
	sources []*crm.Record // which say what it shows
}

// A printoutPart is one table. Without a title it goes by that of the printout.
type printoutPart struct {
	title string
	asked api.Summary
}

// A printoutFinder reads what is to be printed, in the state of the records that is then counted.
type printoutFinder func(*store.Reader, *web.Texts) (printout, error)

func reportPrintout(rd *store.Reader, id crm.RecordID, texts *web.Texts) (printout, error) {
	e, rec, err := app.LiveRecord(rd, "saved_report", id)
	if err != nil {
		return printout{}, err
	}
	v := reports.SavedOf(e, rec)
	return printout{title: stockName(v.Name, v.By, texts), page: "/app/reports/" + v.ID, parts: []printoutPart{{asked: v.Summary()}}, sources: []*crm.Record{rec}}, nil
}

func dashboardPrintout(rd *store.Reader, id crm.RecordID, texts *web.Texts) (printout, error) {
	e, rec, err := app.LiveRecord(rd, "dashboard", id)
	if err != nil {
		return printout{}, err
	}
	d := dashboardText(e, rec)
	out := printout{title: stockName(d.Name, d.By, texts), page: "/app/dashboards/" + d.ID}
	cards, err := cardsOf(rd, rec.ID)
	for _, c := range cards {
		out.parts = append(out.parts, printoutPart{stockName(c.Report.Name, c.Report.By, texts), c.Report.Summary()})
		out.sources = append(out.sources, c.sources...)
	}
	return out, err
}

// stockName translates the names of what a cluster begins with, and none that people gave.
func stockName(name, by string, texts *web.Texts) string {
	if by == "cluster" {
		return texts.Say(name)
	}
	return name
}

// printed returns a printout and its file, as the actor may have it.
func (s *Server) printed(ctx context.Context, actor string, find printoutFinder, format string, texts *web.Texts) (printout, []byte, error) {
	var p printout
	var zone *time.Location
	var sheets []*render.Sheet
	f, err := s.readAs(ctx, actor, crm.Demand{Level: crm.Local}, func(rd *store.Reader) (err error) {
		if p, err = find(rd, texts); err != nil {
			return err
		}
		if zone, err = reports.UserZone(rd, actor); err != nil {
			return err
		}
		sheets, err = s.sheets(ctx, rd, actor, p.parts, texts)
		return err
	})
	if err != nil {
		return p, nil, err
	}
	file := render.File{Title: p.title, Foot: render.Foot(f.Rev, f.AsOf.In(zone), texts), Sheets: sheets}
	write := file.CSV
	if format == formatPDF {
		write = file.PDF
	}
	var out bytes.Buffer
	err = write(&out)
	return p, out.Bytes(), err
}

// sheets has the reason in place of a part that cannot be given. It is an error if none can.
func (s *Server) sheets(ctx context.Context, rd *store.Reader, actor string, parts []printoutPart, texts *web.Texts) ([]*render.Sheet, error) {
	var out []*render.Sheet
	missing := 0
	for _, part := range parts {
		sheet, err := s.sheet(ctx, rd, actor, part, texts)
		if err != nil {
			if missing++; missing == len(parts) || ctx.Err() != nil {
				return nil, err
			}
			sheet = render.Missing(part.title, problemOf(err).Detail)
		}
		out = append(out, sheet)
	}
	return out, nil
}

func (s *Server) sheet(ctx context.Context, rd *store.Reader, actor string, part printoutPart, texts *web.Texts) (*render.Sheet, error) {
	e, err := app.EntityOf(rd.Schema(), part.asked.Entity)
	if err != nil {
		return nil, err
	}
	may, err := rd.To(access.Export)
	if err != nil {
		return nil, err
	}
	if may.Schema().Entity(e.Name) == nil {
		return nil, &crm.Error{Code: crm.CodeForbidden, Item: e.Name, Message: "your role does not let you write these records into a file; ask who may, or an administrator"}
	}
	done, err := reports.Run(ctx, s.columns, rd, actor, part.asked, s.now())
	if err != nil {
		return nil, err
	}
	if err := exportable(ctx, rd, may, done.Def); err != nil {
		return nil, err
	}
	v := &view{rd: rd, titles: map[crm.RecordID]string{}}
	sheet := render.New(part.title, done.Def, done.Result, texts, v.title)
	return sheet, v.err
}

// exportable refuses a report that counts a record which rd shows and may does not: grouped by name it is a list of them.
func exportable(ctx context.Context, rd, may *store.Reader, def *report.Report) error {
	if may.Whole(def.Entity.ID) {
		return nil
	}
	l := query.List{Entity: def.Entity, Where: def.Where, Limit: query.MaxLimit}
	for ctx.Err() == nil {
		found, err := rd.List(l)
		if err != nil {
			return err
		}
		for _, rec := range found.Records {
			if his, err := may.Record(rec.Entity, rec.ID); his == nil {
				return cmp.Or(err, error(&crm.Error{Code: crm.CodeForbidden, Item: def.Entity.Name,
					Message: "the report counts records that your role does not let you write into a file; keep it to your own by a filter, or ask who may"}))
			}
		}
		if l.Cursor = found.Next; l.Cursor == "" {
			return nil
		}
	}
	return ctx.Err()
}
