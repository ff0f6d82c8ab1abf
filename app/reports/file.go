package reports

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/reports/render"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/crm/report"
	"github.com/tradepost-crm/tradepost/internal/i18n"
	"github.com/tradepost-crm/tradepost/store"
)

// MediaTypes maps the formats of a report file to their media types.
var MediaTypes = map[string]string{formatPDF: "application/pdf", "csv": "text/csv; charset=utf-8"}

const formatPDF = "pdf"

// A Format selects the format and language of a file.
type Format struct {
	Format         string `query:"format" required:"true" enum:"csv,pdf"`
	Language       string `query:"language" doc:"en, fr, es or sk; by default from Accept-Language"`
	AcceptLanguage string `header:"Accept-Language"`
}

// FileInput is the input of ReportFile.
type FileInput struct {
	Format
	Title string `query:"title" doc:"Heading of the table"`
	Input
}

// ReportFile returns a report as a file. The caller must have permission to export every record that the
// report includes.
func (s *Service) ReportFile(ctx context.Context, c *app.Call, in FileInput) (app.File, error) {
	return s.exportFile(ctx, c, in.Format, func(*app.Reader, *i18n.Texts) (document, error) {
		return document{title: in.Title, parts: []documentPart{{query: in.reportQuery()}}}, nil
	})
}

// DashboardFileInput is the input of DashboardFile.
type DashboardFileInput struct {
	DashboardInput
	Format
}

// DashboardFile returns all cards of a dashboard as one file.
func (s *Service) DashboardFile(ctx context.Context, c *app.Call, in DashboardFileInput) (app.File, error) {
	return s.exportFile(ctx, c, in.Format, func(rd *app.Reader, texts *i18n.Texts) (document, error) {
		return dashboardDocument(rd, in.ID, in.Currency, texts)
	})
}

func (s *Service) exportFile(ctx context.Context, c *app.Call, f Format, load documentLoader) (out app.File, err error) {
	if out.Type = MediaTypes[f.Format]; out.Type == "" {
		return out, app.Invalid("format", "%q is not csv or pdf", app.Truncate(f.Format))
	}
	err = c.WhileAuthorized(ctx, func(ctx context.Context) (err error) {
		_, out.Content, err = s.renderDocument(ctx, c, load, f.Format, i18n.AppTexts(i18n.PreferredLanguages(f.Language, f.AcceptLanguage)...))
		return err
	})
	return out, err
}

// A document is the content of one exported file: a report, or the cards of a dashboard.
type document struct {
	title    string
	pagePath string // path of its page in the web app
	parts    []documentPart
	sources  []*crm.Record // the records that define its content
}

// A documentPart is one table. If it has no title, the document's title applies.
type documentPart struct {
	title string
	query api.ReportQuery
	sheet *render.Sheet // replaces the query, for a table that no query can compute
}

// A documentLoader loads the definition of a document, in the same read transaction that runs its reports.
type documentLoader func(*app.Reader, *i18n.Texts) (document, error)

func reportDocument(rd *app.Reader, id crm.RecordID, texts *i18n.Texts) (document, error) {
	e, rec, err := app.LiveRecord(rd.Reader, "saved_report", id)
	if err != nil {
		return document{}, err
	}
	v := toSavedReport(e, rec)
	return document{
		title:    displayName(v.Name, v.Owner, texts),
		pagePath: "/app/reports/" + v.ID,
		parts:    []documentPart{{query: v.Query()}},
		sources:  []*crm.Record{rec},
	}, nil
}

func dashboardDocument(rd *app.Reader, id crm.RecordID, currency string, texts *i18n.Texts) (document, error) {
	e, rec, err := app.LiveRecord(rd.Reader, "dashboard", id)
	if err != nil {
		return document{}, err
	}
	d := toDashboardSummary(e, rec)
	out := document{title: displayName(d.Name, d.Owner, texts), pagePath: "/app/dashboards/" + d.ID, sources: []*crm.Record{rec}}
	cards, err := cardsOf(rd, rec.ID, currency)
	if len(cards) > maxCards {
		return out, errTooManyCards
	}
	for _, c := range cards {
		out.parts = append(out.parts, documentPart{title: displayName(c.Report.Name, c.Report.Owner, texts), query: c.Report.Query()})
		out.sources = append(out.sources, c.sources...)
	}
	return out, err
}

// displayName translates the names of built-in reports and dashboards. Names chosen by users are returned
// unchanged.
func displayName(name, owner string, texts *i18n.Texts) string {
	if owner == "cluster" {
		return texts.Say(name)
	}
	return name
}

// renderDocument loads a document and renders it as a file, with the caller's permissions.
func (s *Service) renderDocument(ctx context.Context, c *app.Call, load documentLoader, format string, texts *i18n.Texts) (document, []byte, error) {
	var doc document
	var zone *time.Location
	var sheets []*render.Sheet
	err := c.ReadAt(ctx, app.Local, func(rd *app.Reader) (err error) {
		if doc, err = load(rd, texts); err != nil {
			return err
		}
		if zone, err = rd.Zone(); err != nil {
			return err
		}
		sheets, err = s.sheets(ctx, rd, doc.parts, texts)
		return err
	})
	if err != nil {
		return doc, nil, err
	}
	file := render.File{Title: doc.title, Footer: render.Footer(c.Freshness.Rev, c.Freshness.AsOf.In(zone), texts), Sheets: sheets, Fonts: s.Fonts}
	write := file.CSV
	if format == formatPDF {
		write = file.PDF
	}
	var out bytes.Buffer
	err = write(&out)
	return doc, out.Bytes(), err
}

// sheets returns a sheet for each part. A part that fails becomes a sheet with the error message. If all
// parts fail, sheets returns an error.
func (s *Service) sheets(ctx context.Context, rd *app.Reader, parts []documentPart, texts *i18n.Texts) ([]*render.Sheet, error) {
	var out []*render.Sheet
	failures := 0
	for _, part := range parts {
		sheet, err := s.sheet(ctx, rd, part, texts)
		if err != nil {
			if failures++; failures == len(parts) || ctx.Err() != nil {
				return nil, err
			}
			sheet = render.ErrorSheet(part.title, app.Problem(err).Detail)
		}
		out = append(out, sheet)
	}
	return out, nil
}

func (s *Service) sheet(ctx context.Context, rd *app.Reader, part documentPart, texts *i18n.Texts) (*render.Sheet, error) {
	if part.sheet != nil {
		return part.sheet, nil
	}
	e, err := app.EntityOf(rd.Schema(), part.query.Entity)
	if err != nil {
		return nil, err
	}
	exportable, err := app.ExportReader(rd.Reader, e)
	if err != nil {
		return nil, err
	}
	result, err := s.run(ctx, rd, part.query)
	if err != nil {
		return nil, err
	}
	if err := checkExportable(ctx, rd, result.Def); err != nil {
		return nil, err
	}
	v := &app.Encoder{Reader: rd}
	identified := slices.Clone(result.Result.Identified)
	sheet := render.New(part.title, result.Def, result.Result, result.Coverage, texts, func(f *crm.Field, value crm.Value) string {
		if f.Lookup == crm.LookupTerritory {
			name, err := territoryName(rd, value)
			v.Err = cmp.Or(v.Err, err)
			return name
		}
		if target := rd.Schema().Entity(f.Target); target != nil {
			identified = append(identified, target.Ref(value.Link()))
		}
		return v.Title(f, value.Link())
	})
	return sheet, cmp.Or(v.Err, checkLinkedExportable(exportable, result.Def, identified))
}

// territoryName returns the name of the territory with a code, or the code if the caller sees no name.
func territoryName(rd *app.Reader, code crm.Value) (string, error) {
	if e, key := rd.Schema().LookupTarget(crm.LookupTerritory); e != nil {
		for rec, err := range rd.Having(e, key, code) {
			if err != nil {
				return "", err
			}
			return cmp.Or(rec.Value(crm.TerritoryName).Str(), code.Str()), nil
		}
	}
	return code.Str(), nil
}

// checkLinkedExportable rejects a report that identifies a linked record that the user cannot export, and shows more
// of it than its name. Territories and shared records, such as products and the rows of reference tables, are categories.
func checkLinkedExportable(exportable *store.Reader, def *report.Report, identified []crm.RecordRef) error {
	shown := map[crm.EntityID]*query.Path{}
	for _, p := range def.ValuePaths() {
		if p.Link == nil || p.Predicate != nil {
			continue
		}
		isCategory := p.Entity.Home == crm.HomeShared || p.Field.Name == field.Territory
		if !isCategory && !slices.Contains(p.Entity.Title, p.Field.Name) {
			shown[p.Entity.ID] = p
		}
	}
	for _, ref := range identified {
		p := shown[ref.Entity]
		if p == nil {
			continue
		}
		if allowed, err := exportable.Record(ref.Entity, ref.ID); allowed == nil {
			return cmp.Or(err, error(&crm.Error{Code: crm.CodeForbidden, Item: p.Entity.Name + "." + p.Field.Name,
				Message: "the report shows this field of linked records that you do not have permission to export; remove it, or contact an administrator"}))
		}
	}
	return nil
}

// checkExportable rejects a report that includes a record that the user can read but cannot export.
// Otherwise, the user could export such records by grouping the report by their names.
func checkExportable(ctx context.Context, rd *app.Reader, def *report.Report) error {
	short, err := rd.FindExportShortfall(ctx, def.Entity, def.Where)
	if short == nil {
		return err
	}
	message := fmt.Sprintf("the report includes %d records, of which you may export %d: %s; "+
		"filter the report, or contact an administrator", short.Readable, short.Exportable, short.Limit)
	return &crm.Error{Code: crm.CodeForbidden, Item: def.Entity.Name, Message: message}
}
