package analytics

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm/analytics/clv"
	"github.com/tradepost-crm/tradepost/crm/analytics/purchase"
	"github.com/tradepost-crm/tradepost/crm/analytics/segment"
)

// customerScores holds the result for each customer.
type customerScores struct {
	data      customerData
	params    *customerParams
	segments  []api.Segment
	customers []purchase.Customer

	groups      []int            // by customer: index into segments, or -1
	predictions []clv.Prediction // by customer; nil unless the kind is customer value
}

// score fits parameters unless the spec has some, and applies them.
func (spec customerSpec) score(ctx context.Context, d customerData) (out customerScores, err error) {
	out = customerScores{data: d, params: spec.params}
	if spec.kind == kindCustomerValue {
		err = out.predict(ctx, spec)
	} else {
		err = out.assign(ctx, spec)
	}
	if err == nil {
		out.segments = out.params.segments(spec.Model, spec.AsOf)
	}
	return out, err
}

func (cs *customerScores) assign(ctx context.Context, spec customerSpec) (err error) {
	p := cs.data.population()
	if cs.params == nil {
		if cs.params, err = spec.fitSegments(ctx, cs.data, p); err != nil {
			return err
		}
	}
	cs.customers, cs.groups = p.Customers, cs.params.segmentModel().Assign(p)
	return nil
}

// fitSegments may reorder the customers.
func (spec customerSpec) fitSegments(ctx context.Context, d customerData, p segment.Population) (_ *customerParams, err error) {
	params := &customerParams{customerCurrencies: d.customerCurrencies}
	if spec.kind == kindRFM {
		params.RFM, err = segment.FitRFM(p.Customers, p.AsOf)
	} else {
		slices.SortFunc(p.Customers, d.compareIDs)
		params.Clusters, err = segment.FitClusters(ctx, p, cmp.Or(spec.clusters, defaultClusters), spec.previous)
	}
	return params, err
}

func (cs *customerScores) predict(ctx context.Context, spec customerSpec) error {
	histories := clv.Histories(cs.data.log, cs.data.asOf)
	if cs.params == nil {
		m, err := clv.Fit(ctx, histories)
		if err != nil {
			return err
		}
		cs.params = &customerParams{customerCurrencies: cs.data.customerCurrencies, Value: &m}
	}
	n := len(histories)
	cs.customers, cs.groups, cs.predictions = make([]purchase.Customer, n), make([]int, n), make([]clv.Prediction, n)
	for i := 0; i < n && ctx.Err() == nil; i++ {
		cs.customers[i], cs.predictions[i] = histories[i].Customer, cs.params.Value.Predict(histories[i], int32(spec.horizonDays()))
		if !cs.predictions[i].AtRisk {
			cs.groups[i] = -1
		}
	}
	return ctx.Err()
}

func (p *customerParams) segmentModel() segment.Model {
	if p.Clusters != nil {
		return p.Clusters
	}
	return p.RFM
}

// segments returns the segments of the named model, or the built-in ones for "". Their filters select the
// members on the date asOf, or the current ones for "".
func (p *customerParams) segments(model, asOf string) (out []api.Segment) {
	groups := []segment.Group{{Name: "At risk", Description: "Valuable customers who are unlikely to buy again soon"}}
	if p.Value == nil {
		groups = p.segmentModel().Groups()
	}
	for _, g := range groups {
		filter := fmt.Sprintf("segment(%q)", strings.Trim(model+"/"+g.Name+"@"+asOf, "/@"))
		s := api.Segment{Model: model, Name: g.Name, Description: g.Description, Filter: filter}
		s.Traits = apiTraits(g)
		out = append(out, s)
	}
	return out
}

// segmentIndex finds a segment by name, ignoring case.
func segmentIndex(segments []api.Segment, name string) (int, error) {
	var names []string
	for i, s := range segments {
		if names = append(names, s.Name); strings.EqualFold(s.Name, name) {
			return i, nil
		}
	}
	return 0, app.Invalid("segment", "unknown segment %q; use one of %s, or run `tradepost analyze segments`", app.Truncate(name), strings.Join(names, ", "))
}

func (cs *customerScores) summaries() []api.SegmentSummary {
	out := make([]api.SegmentSummary, len(cs.segments))
	for i, c := range cs.customers {
		if g := cs.groups[i]; g >= 0 {
			s := &out[g]
			s.Customers++
			s.Revenue += purchase.Parts(c.Revenue)
			s.AverageRecency += float64(cs.data.asOf - c.Last)
			s.AverageOrders += float64(c.Orders)
		}
	}
	for g := range out {
		s, n := &out[g], float64(max(out[g].Customers, 1))
		s.Segment, s.Revenue, s.AverageRecency, s.AverageOrders = cs.segments[g], s.Revenue/purchase.Unit, s.AverageRecency/n, s.AverageOrders/n
	}
	return out
}

// top returns the customers of a segment with the highest revenue. Without a segment, it ranks all customers, by
// predicted value if they have one.
func (cs *customerScores) top(segmentName string, limit int) (top []int, err error) {
	group := -1
	if segmentName != "" {
		group, err = segmentIndex(cs.segments, segmentName)
	}
	if err != nil || limit == 0 {
		return nil, err
	}
	for i, g := range cs.groups {
		if group < 0 || g == group {
			top = append(top, i)
		}
	}
	amount := func(i int) float64 { return cs.customers[i].Revenue }
	if group < 0 && cs.predictions != nil {
		amount = func(i int) float64 { return cs.predictions[i].Value }
	}
	slices.SortFunc(top, func(a, b int) int {
		if order := cmp.Compare(amount(b), amount(a)); order != 0 {
			return order
		}
		return cs.data.compareIDs(cs.customers[a], cs.customers[b])
	})
	return top[:min(len(top), limit)], nil
}

// disclose returns the given customers and adds them to the audit entry. It omits those that the caller can no
// longer see.
func (cs *customerScores) disclose(rd *app.Reader, indexes []int) ([]api.Customer, error) {
	e, err := app.EntityOf(rd.Schema(), "account")
	if err != nil {
		return nil, err
	}
	out := []api.Customer{}
	for _, i := range indexes {
		c := cs.customers[i]
		rec, err := rd.Record(e.ID, cs.data.accounts[c.Account])
		if err != nil {
			return nil, err
		} else if rec == nil || rec.Deleted {
			continue
		}
		item := api.Customer{
			ID:      rd.Disclose(e.Name, rec.ID),
			Name:    e.TitleOf(rec),
			Recency: int(cs.data.asOf - c.Last),
			Orders:  int(c.Orders),
			Revenue: c.Revenue,
		}
		if g := cs.groups[i]; g >= 0 {
			item.Segment = cs.segments[g].Name
		}
		if cs.params.RFM != nil {
			r, f, m := cs.params.RFM.Scores(c, cs.data.asOf)
			item.RFM = strconv.Itoa(100*r + 10*f + m)
		}
		if cs.predictions != nil {
			p := cs.predictions[i]
			item.Prediction = &api.CustomerPrediction{Purchases: p.Purchases, Value: p.Value, Risk: p.Risk}
		}
		out = append(out, item)
	}
	return out, nil
}

func apiTraits(g segment.Group) (out []api.ClusterTrait) {
	for _, t := range g.Traits {
		out = append(out, api.ClusterTrait(t))
	}
	return out
}
