package reports

import (
	"bytes"
	"cmp"
	"context"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/reports/render"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/crm/report"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/web"
)

// MediaTypes maps the formats of a report file to their media types.
var MediaTypes = map[string]string{formatPDF: "application/pdf", "csv": "text/csv; charset=utf-8"}

const formatPDF = "pdf"

// A Format says how a file is written.
type Format struct {
	Format   string `query:"format" required:"true" enum:"csv,pdf"`
	Language string `query:"language" doc:"en, fr, es or sk; by default from Accept-Language"`
	Accepted string `header:"Accept-Language"`
}

// FileInput is the input of ReportFile.
type FileInput struct {
	Format
	Title string `query:"title" doc:"Heading of the table"`
	Input
}

// ReportFile returns a report as a file. The caller must be allowed to export every record that it counts.
func (s *Service) ReportFile(ctx context.Context, c *app.Call, in FileInput) (app.File, error) {
	return s.file(ctx, c, in.Format, func(*app.Reader, *web.Texts) (printout, error) {
		return printout{title: in.Title, parts: []printoutPart{{asked: in.summary()}}}, nil
	})
}

// DashboardFileInput is the input of DashboardFile.
type DashboardFileInput struct {
	app.ByID
	Format
}

// DashboardFile returns all cards of a dashboard as one file.
func (s *Service) DashboardFile(ctx context.Context, c *app.Call, in DashboardFileInput) (app.File, error) {
	return s.file(ctx, c, in.Format, func(rd *app.Reader, texts *web.Texts) (printout, error) {
		return dashboardPrintout(rd, in.ID, texts)
	})
}

func (s *Service) file(ctx context.Context, c *app.Call, f Format, find printoutFinder) (out app.File, err error) {
	if out.Type = MediaTypes[f.Format]; out.Type == "" {
		return out, app.Invalid("format", "%q is not csv or pdf", app.Truncate(f.Format))
	}
	err = c.While(ctx, func(ctx context.Context) (err error) {
		_, out.Content, err = s.printed(ctx, c, find, f.Format, web.In(web.Preferred(f.Language, f.Accepted)...))
		return err
	})
	return out, err
}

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
type printoutFinder func(*app.Reader, *web.Texts) (printout, error)

func reportPrintout(rd *app.Reader, id crm.RecordID, texts *web.Texts) (printout, error) {
	e, rec, err := app.LiveRecord(rd.Reader, "saved_report", id)
	if err != nil {
		return printout{}, err
	}
	v := savedOf(e, rec)
	return printout{title: stockName(v.Name, v.By, texts), page: "/app/reports/" + v.ID, parts: []printoutPart{{asked: v.Summary()}}, sources: []*crm.Record{rec}}, nil
}

func dashboardPrintout(rd *app.Reader, id crm.RecordID, texts *web.Texts) (printout, error) {
	e, rec, err := app.LiveRecord(rd.Reader, "dashboard", id)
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
func (s *Service) printed(ctx context.Context, c *app.Call, find printoutFinder, format string, texts *web.Texts) (printout, []byte, error) {
	var p printout
	var zone *time.Location
	var sheets []*render.Sheet
	err := c.ReadAt(ctx, app.Local, func(rd *app.Reader) (err error) {
		if p, err = find(rd, texts); err != nil {
			return err
		}
		if zone, err = userZone(rd.Reader, c.Actor); err != nil {
			return err
		}
		sheets, err = s.sheets(ctx, rd, p.parts, texts)
		return err
	})
	if err != nil {
		return p, nil, err
	}
	file := render.File{Title: p.title, Foot: render.Foot(c.Freshness.Rev, c.Freshness.AsOf.In(zone), texts), Sheets: sheets}
	write := file.CSV
	if format == formatPDF {
		write = file.PDF
	}
	var out bytes.Buffer
	err = write(&out)
	return p, out.Bytes(), err
}

// sheets has the reason in place of a part that cannot be given. It is an error if none can.
func (s *Service) sheets(ctx context.Context, rd *app.Reader, parts []printoutPart, texts *web.Texts) ([]*render.Sheet, error) {
	var out []*render.Sheet
	missing := 0
	for _, part := range parts {
		sheet, err := s.sheet(ctx, rd, part, texts)
		if err != nil {
			if missing++; missing == len(parts) || ctx.Err() != nil {
				return nil, err
			}
			sheet = render.Missing(part.title, app.Problem(err).Detail)
		}
		out = append(out, sheet)
	}
	return out, nil
}

func (s *Service) sheet(ctx context.Context, rd *app.Reader, part printoutPart, texts *web.Texts) (*render.Sheet, error) {
	e, err := app.EntityOf(rd.Schema(), part.asked.Entity)
	if err != nil {
		return nil, err
	}
	may, err := app.Exportable(rd.Reader, e)
	if err != nil {
		return nil, err
	}
	done, err := s.run(ctx, rd, part.asked)
	if err != nil {
		return nil, err
	}
	if err := exportable(ctx, rd, may, done.Def); err != nil {
		return nil, err
	}
	v := &app.Encoder{Reader: rd}
	sheet := render.New(part.title, done.Def, done.Result, texts, v.Title)
	return sheet, v.Err
}

// exportable refuses a report that counts a record which rd shows and may does not: grouped by name it is a list of them.
func exportable(ctx context.Context, rd *app.Reader, may *store.Reader, def *report.Report) error {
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
