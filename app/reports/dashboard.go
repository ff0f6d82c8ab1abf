package reports

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

func dashboardText(e *crm.Entity, r *crm.Record) api.DashboardText {
	return api.DashboardText{ID: r.ID.String(), Name: r.Value(e.Field("name").ID).Str(), Shared: r.Value(e.Field("shared").ID).Bool(), By: r.Value(crm.FieldCreatedBy).Str()}
}

// Dashboards returns the caller's own dashboards, and then the shared ones.
func Dashboards(rd *app.Reader, _ app.None) (out api.Items[api.DashboardText], err error) {
	e := savedEntity(rd.Schema(), "dashboard")
	if e == nil {
		return out, nil
	}
	for rec, err := range rd.Scan(e) {
		if err != nil {
			return out, err
		}
		if d := dashboardText(e, rec); d.Shared || d.By == rd.Actor {
			rd.Disclose(rec.ID)
			out.Items = append(out.Items, d)
		}
	}
	slices.SortFunc(out.Items, func(a, b api.DashboardText) int {
		return cmp.Or(records.CompareBool(b.By == rd.Actor, a.By == rd.Actor), cmp.Compare(crm.FoldText(a.Name), crm.FoldText(b.Name)), cmp.Compare(a.ID, b.ID))
	})
	rd.Scanned += len(out.Items)
	return out, nil
}

// A card is a card with the records that define it.
type card struct {
	api.Card
	place   crm.Value
	sources []*crm.Record // the card's own and its report's
}

// Dashboard returns the cards of a dashboard with their results, all from one state. A report that
// fails does not fail the others.
func (s *Service) Dashboard(ctx context.Context, c *app.Call, in app.ByID) (api.Dashboard, error) {
	return slowQuery(ctx, c, func(ctx context.Context, rd *app.Reader) (out api.Dashboard, err error) {
		e, rec, err := app.LiveRecord(rd.Reader, "dashboard", in.ID)
		if err != nil {
			return out, err
		}
		cards, err := cardsOf(rd, rec.ID)
		if err != nil {
			return out, err
		}
		out = api.Dashboard{DashboardText: dashboardText(e, rec), Cards: make([]api.Card, len(cards))}
		v := &app.Encoder{Reader: rd, ExpandAll: true}
		for i, card := range cards {
			for _, source := range card.sources {
				rd.Disclose(source.ID)
			}
			done, err := s.run(ctx, rd, card.Report.Summary())
			if ctx.Err() != nil {
				return out, ctx.Err()
			}
			if err != nil {
				card.Problem = new(app.Problem(err))
			} else if err := json.Unmarshal(appendReport(nil, done, v), &card.Result); err != nil {
				return out, err
			}
			out.Cards[i] = card.Card
		}
		return out, v.Err
	})
}

// cardsOf returns the cards of a dashboard whose reports the user sees.
func cardsOf(rd *app.Reader, dashboard crm.RecordID) ([]card, error) {
	e, reps := rd.Schema().Entity("dashboard_card"), savedEntity(rd.Schema(), "saved_report")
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
		out = append(out, card{place: place, Card: api.Card{ID: rec.ID.String(), Place: place.Number(), Width: min(max(rec.Value(e.Field("width").ID).Int(), 1), 4), Report: savedOf(reps, report)}, sources: []*crm.Record{rec, report}})
	}
	slices.SortFunc(out, func(a, b card) int { return cmp.Or(crm.Compare(a.place, b.place), cmp.Compare(a.ID, b.ID)) })
	return out, nil
}
