package analytics

import (
	"context"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/analytics/segment"
	"github.com/tradepost-crm/tradepost/store"
)

// Segments lists the segments that the caller can use in filters: the built-in RFM groups, and those of models.
func (s *Service) Segments(rd *app.Reader, _ app.None) (api.Items[api.Segment], error) {
	out := api.Items[api.Segment]{Items: []api.Segment{}}
	for _, src := range sources {
		if _, err := (customerSpec{}).selections(src, time.Unix(0, 0))[0].parse(rd); err == nil {
			out.Items = (&customerParams{RFM: new(segment.RFM)}).segments("", "")
		}
	}
	specs, err := s.customerModels(rd, crm.RecordID{})
	for _, spec := range specs {
		out.Items = append(out.Items, spec.params.segments(spec.Model, "")...)
	}
	return out, err
}

// A Membership assigns accounts to the segments of one model.
type Membership struct {
	Segments  []api.Segment
	ByAccount map[crm.RecordID]int // index into Segments; an account in no segment is absent
}

// Membership returns the segment of each account that the caller may read. It uses only Model, AsOf, Filter and
// Currency of q. Without a model, the segments are the built-in RFM groups. The errors are those of [Service.RFM].
func (s *Service) Membership(ctx context.Context, rd *app.Reader, q api.CustomerQuery) (Membership, error) {
	spec, err := s.resolveCustomerModel(rd, customerSpec{CustomerQuery: q})
	if err != nil {
		return Membership{}, err
	}
	scores, err := s.scoreCustomers(ctx, rd, spec)
	if err != nil {
		return Membership{}, err
	}
	out := Membership{scores.segments, make(map[crm.RecordID]int, len(scores.groups))}
	for i, g := range scores.groups {
		if g >= 0 {
			out.ByAccount[scores.data.accounts[scores.customers[i].Account]] = g
		}
	}
	return out, nil
}

// scoreCustomers computes during the read, so spec must be a saved model or RFM, which need no iterative fit.
func (s *Service) scoreCustomers(ctx context.Context, rd *app.Reader, spec customerSpec) (customerScores, error) {
	d, err := s.loadCustomers(ctx, rd, spec)
	if err != nil {
		return customerScores{}, err
	}
	return spec.score(ctx, d)
}

// ResolveSegment is the [store.SegmentResolver]. name has the form [MODEL/]SEGMENT[@DATE].
func (s *Service) ResolveSegment(ctx context.Context, rd *store.Reader, e *crm.Entity, name string) (func(crm.RecordID) bool, error) {
	if e.Name != "account" {
		return nil, app.Invalid("segment", "segments contain accounts; follow a link to one, as in account.segment(%q)", app.Truncate(name))
	}
	var q api.CustomerQuery
	name, q.AsOf, _ = strings.Cut(name, "@")
	if model, group, ok := strings.Cut(name, "/"); ok {
		q.Model, name = model, group
	}
	m, err := s.Membership(ctx, &app.Reader{Reader: rd, Call: &app.Call{App: s.App, Caller: app.Caller{Actor: rd.ActorName()}}}, q)
	if err != nil {
		return nil, err
	}
	want, err := segmentIndex(m.Segments, name)
	return func(id crm.RecordID) bool {
		g, ok := m.ByAccount[id]
		return ok && g == want
	}, err
}

// CustomerRef is the input of CustomerScores.
type CustomerRef struct {
	ID crm.RecordID `path:"id" doc:"ID of the account"`
}

// CustomerScores returns an account's result under each saved model that the caller may use. An account without a
// purchase has none.
func (s *Service) CustomerScores(ctx context.Context, c *app.Call, in CustomerRef) (api.Items[api.CustomerScore], error) {
	out := api.Items[api.CustomerScore]{Items: []api.CustomerScore{}}
	err := c.Read(ctx, func(rd *app.Reader) error {
		_, account, err := app.LiveRecord(rd.Reader, "account", in.ID)
		if err != nil {
			return err
		}
		specs, err := s.customerModels(rd, account.ID)
		for _, spec := range specs {
			item, err := s.scoreAccount(ctx, rd, spec)
			switch {
			case crm.CodeOf(err) == crm.CodeInvalid:
				item.Error = app.ErrorOf(err).Message
			case err != nil:
				return err
			case item.Customer == nil:
				continue
			}
			out.Items = append(out.Items, item)
		}
		return err
	})
	return out, err
}

// scoreAccount scores the one account that spec selects.
func (s *Service) scoreAccount(ctx context.Context, rd *app.Reader, spec customerSpec) (api.CustomerScore, error) {
	out, scanned := api.CustomerScore{Model: spec.Model, Source: spec.Source, AsOf: spec.AsOf,
		Currency: spec.params.Currency, Backtest: spec.savedFit.Backtest}, rd.RecordsScanned
	scores, err := s.scoreCustomers(ctx, rd, spec)
	rd.RecordsScanned = scanned + len(scores.data.log.Day) // opening an account must not use up the rate limit like a report
	if err != nil || len(scores.customers) == 0 {
		return out, err
	}
	out.MissingRates = scores.data.missingRates
	if g := scores.groups[0]; g >= 0 {
		out.Segment = &scores.segments[g]
	}
	if scores.predictions != nil {
		out.Horizon = spec.horizonDays()
	}
	items, err := scores.disclose(rd, []int{0})
	if len(items) > 0 {
		out.Customer = &items[0]
	}
	return out, err
}
