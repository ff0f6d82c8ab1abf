package httpapi

import (
	"cmp"
	"context"
	"net/http"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/app/reports"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

func dashboardText(e *crm.Entity, r *crm.Record) api.DashboardText {
	return api.DashboardText{ID: r.ID.String(), Name: r.Value(e.Field("name").ID).Str(), Shared: r.Value(e.Field("shared").ID).Bool(), By: r.Value(crm.FieldCreatedBy).Str()}
}

// listDashboards answers GET /api/v1/dashboards with those that the user sees, his own first.
func (s *Server) listDashboards(w http.ResponseWriter, r *http.Request, caller Caller) error {
	if _, err := readParams(r); err != nil {
		return err
	}
	return s.answer(w, r, caller.Actor, "list", func(rd *store.Reader, p *page) (int, error) {
		out := []api.DashboardText{}
		if e := reports.SavedEntity(rd.Schema(), "dashboard"); e != nil {
			for rec, err := range rd.Scan(e) {
				if err != nil {
					return 0, err
				}
				if d := dashboardText(e, rec); d.Shared || d.By == caller.Actor {
					out = append(out, d)
				}
			}
		}
		slices.SortFunc(out, func(a, b api.DashboardText) int {
			return cmp.Or(records.CompareBool(b.By == caller.Actor, a.By == caller.Actor), cmp.Compare(crm.FoldText(a.Name), crm.FoldText(b.Name)), cmp.Compare(a.ID, b.ID))
		})
		return len(out), p.marshal(api.Items[api.DashboardText]{Items: out})
	})
}

// A card is the place of a report on a dashboard.
type card struct {
	ID     string          `json:"id"`
	Place  string          `json:"place"`
	Width  int64           `json:"width"` // in columns, of which there are four
	Report api.SavedReport `json:"report"`

	place   crm.Value
	sources []*crm.Record // the card's own and its report's
}

// showDashboard answers GET /api/v1/dashboards/{id} with the cards in their order, each with its
// report and "result", or "problem" if that cannot be computed. All are of one state of the records.
func (s *Server) showDashboard(w http.ResponseWriter, r *http.Request, caller Caller) error {
	if _, err := readParams(r); err != nil {
		return err
	}
	id, err := pathID(r)
	if err != nil {
		return err
	}
	return caller.while(r.Context(), func(ctx context.Context) error {
		return s.answer(w, r, caller.Actor, "report", func(rd *store.Reader, p *page) (int, error) {
			e, rec, err := app.LiveRecord(rd, "dashboard", id)
			if err != nil {
				return 0, err
			}
			cards, err := cardsOf(rd, rec.ID)
			if err != nil {
				return 0, err
			}
			if err := p.marshal(dashboardText(e, rec)); err != nil {
				return 0, err
			}
			p.body = append(p.body[:len(p.body)-1], `,"cards":[`...)
			scanned, v := 0, &view{rd: rd, every: true}
			for i, c := range cards {
				if i > 0 {
					p.body = append(p.body, ',')
				}
				if err := p.marshal(c); err != nil {
					return scanned, err
				}
				p.body = p.body[:len(p.body)-1]
				done, err := reports.Run(ctx, s.columns, rd, caller.Actor, c.Report.Summary(), s.now())
				switch {
				case ctx.Err() != nil:
					return scanned, ctx.Err()
				case err != nil:
					p.body = append(p.body, `,"problem":`...)
					if err := p.marshal(problemOf(err)); err != nil {
						return scanned, err
					}
				default:
					scanned += done.Scanned
					p.body = appendReport(append(p.body, `,"result":`...), done, v)
				}
				p.body = append(p.body, '}')
			}
			p.body = append(p.body, `]}`...)
			return scanned, v.err
		})
	})
}

// cardsOf returns the cards of a dashboard whose reports the user sees.
func cardsOf(rd *store.Reader, dashboard crm.RecordID) ([]card, error) {
	e, reps := rd.Schema().Entity("dashboard_card"), reports.SavedEntity(rd.Schema(), "saved_report")
	if e == nil || reps == nil {
		return nil, nil
	}
	var out []card
	for rec, err := range rd.Having(e, e.Field("dashboard"), crm.LinkValue(dashboard)) {
		if err != nil {
			return nil, err
		}
		report, err := rd.Record(reps.ID, rec.Value(e.Field("report").ID).Link())
		if err != nil {
			return nil, err
		}
		if rec.Deleted || report == nil || report.Deleted {
			continue
		}
		place := rec.Value(e.Field("place").ID)
		out = append(out, card{ID: rec.ID.String(), place: place, Place: place.Number(), Width: min(max(rec.Value(e.Field("width").ID).Int(), 1), 4), Report: reports.SavedOf(reps, report), sources: []*crm.Record{rec, report}})
	}
	slices.SortFunc(out, func(a, b card) int { return cmp.Or(crm.Compare(a.place, b.place), cmp.Compare(a.ID, b.ID)) })
	return out, nil
}
