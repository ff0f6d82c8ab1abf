package analytics

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/analytics"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/crm/report"
)

// Trends compares the revenue of two periods of equal length by group. The revenue of a product is the sum of its line
// amounts. The errors are those of [Service.Select], or have analytics.CodeInsufficientData if there is nothing to
// compare with.
func (s *Service) Trends(ctx context.Context, c *app.Call, q api.TrendsQuery) (out api.Trends, err error) {
	q.By, q.Days, q.Compare, q.Limit = cmp.Or(q.By, "product"), cmp.Or(q.Days, 90), cmp.Or(q.Compare, "previous"), cmp.Or(q.Limit, 10)
	switch {
	case q.Days < 1 || q.Days > 365:
		return out, app.Invalid("days", "must be from 1 to 365")
	case q.Limit < 1 || q.Limit > query.MaxLimit:
		return out, app.Invalid("limit", "must be from 1 to %d", query.MaxLimit)
	case q.Model != "" && q.By != "segment":
		return out, app.Invalid("model", "applies only when grouping by segment")
	case q.Compare != "previous" && q.Compare != "year":
		return out, app.Invalid("compare", "%q is not a comparison; use previous or year", app.Truncate(q.Compare))
	}
	in, err := app.Query(ctx, c, func(rd *app.Reader) (trendsInput, error) { return s.readTrends(ctx, rd, q) })
	if err != nil {
		return out, err
	}
	if err := in.check(); err != nil {
		return out, err
	}
	total, groups := in.groups()
	out = api.Trends{By: q.By, Entity: in.source.entity(), Currency: in.sales.Currency, Total: in.trend(total), Grew: []api.Trend{}, Shrank: []api.Trend{}}
	out.SalesBasis, out.MissingRates = in.source.basis(in.sales), in.sales.MissingRates
	if first := int64(slices.Min(in.saleDays)); first > in.previous.first {
		out.FirstOrder = crm.DateDays(first).String()
	}
	err = c.Read(ctx, func(rd *app.Reader) error {
		titles := app.Encoder{Reader: rd}
		for _, g := range groups {
			list := &out.Grew
			if g.change() < 0 {
				list = &out.Shrank
			}
			if len(*list) == q.Limit {
				out.Omitted++
				continue
			}
			t := in.trend(g)
			if g.key.Kind() == crm.Link {
				t.Name = cmp.Or(titles.Title(in.sales.Columns[0].Path.Field, g.key.Link()), t.Name)
			}
			*list = append(*list, t)
		}
		return titles.Err
	})
	return out, err
}

// A trendsInput is what Trends reads.
type trendsInput struct {
	api.TrendsQuery
	source            source
	previous, current dayRange
	sales             Frame   // group, date and amount, in the two periods; also the earlier invoices that they credit
	saleDays          []int32 // of all documents
	members           Membership
}

func (s *Service) readTrends(ctx context.Context, rd *app.Reader, q api.TrendsQuery) (trendsInput, error) {
	in, group := trendsInput{TrendsQuery: q}, q.By
	asOf, _, err := pastAsOf(rd, q.AsOf)
	if err != nil {
		return in, err
	}
	documents, err := s.chooseSource(ctx, rd, q.Source, asOf)
	if err != nil {
		return in, err
	}
	in.source = documents
	ending := func(t time.Time) dayRange {
		return dayRange{crm.DateValue(t).Int() - int64(q.Days) + 1, crm.DateValue(t).Int()}
	}
	in.previous, in.current = ending(asOf.AddDate(0, 0, -q.Days)), ending(asOf)
	if q.Compare == "year" {
		in.previous = ending(asOf.AddDate(-1, 0, 0))
	}
	if path, ok := map[string]string{"product": "product", "family": "product.family"}[q.By]; ok {
		in.source, group = documents.lines(), path
	} else if q.By == "segment" {
		group = "account"
		if in.members, err = s.Membership(ctx, rd, api.CustomerQuery{Model: q.Model, AsOf: q.AsOf}); err != nil {
			return in, err
		}
	}
	sel := in.source.revenue(asOf, q.Filter, q.Currency, group)
	if sel.Where = in.source.within(in.previous, in.current); sel.credits != nil {
		sel.Where += fmt.Sprintf(" || %s && %s(credit_note, %s)",
			in.source.upTo(asOf), in.source.path("exists"), issuedCreditNotes.within(in.previous, in.current))
	}
	if in.sales, err = s.Select(ctx, rd, sel); err != nil {
		return in, err
	}
	all, err := s.Select(ctx, rd, documents.dates(asOf, ""))
	if err == nil {
		in.saleDays = all.Columns[0].Days
	}
	return in, err
}

func (in trendsInput) check() error {
	switch kind := in.sales.Columns[0].Path.Kind(); {
	case kind != crm.Text && kind != crm.Choice && kind != crm.Link:
		return app.Invalid("by", "cannot group by a field of kind %s; use a text, choice or link field", kind)
	case len(in.saleDays) > 0 && int64(slices.Max(in.saleDays)) < in.previous.first:
		return in.source.ended(int64(slices.Max(in.saleDays)))
	case len(in.saleDays) == 0 || !slices.ContainsFunc(in.sales.Columns[1].Days, in.previous.contains):
		return analytics.InsufficientOrders(fmt.Sprintf("sale from %s to %s to compare with", in.previous.from(), in.previous.to()), 0, 1)
	}
	return nil
}

// A trendGroup is the revenue of the records that meet a condition.
type trendGroup struct {
	key               crm.Value
	condition         string
	previous, current float64
}

func (g trendGroup) change() float64 { return round3(round3(g.current) - round3(g.previous)) }

func (g *trendGroup) add(other trendGroup) {
	g.previous += other.previous
	g.current += other.current
}

// groups returns the total and the groups that changed, the largest change first.
func (in trendsInput) groups() (total trendGroup, groups []trendGroup) {
	keys, days, amounts := in.sales.Columns[0], in.sales.Columns[1].Days, in.sales.Columns[2].Numbers
	groups = make([]trendGroup, len(keys.Links)+len(keys.Values))
	for row, code := range keys.Codes {
		if in.current.contains(days[row]) {
			groups[code].current += amounts[row]
		} else if in.previous.contains(days[row]) {
			groups[code].previous += amounts[row]
		}
	}
	for code := range groups {
		g := &groups[code]
		if keys.Links == nil {
			g.key = keys.Values[code]
		} else if code > 0 {
			g.key = crm.LinkValue(keys.Links[code])
		}
		if g.condition = keys.Path.String() + " == null"; code > 0 {
			g.condition = keys.Path.String() + " == " + query.Literal(g.key)
		}
		total.add(*g)
	}
	if in.By == "segment" {
		groups = in.bySegment(groups)
	}
	groups = slices.DeleteFunc(groups, func(g trendGroup) bool { return g.change() == 0 })
	slices.SortFunc(groups, func(a, b trendGroup) int {
		return cmp.Or(cmp.Compare(math.Abs(b.change()), math.Abs(a.change())), cmp.Compare(a.condition, b.condition))
	})
	return total, groups
}

// bySegment adds up the groups of accounts. Those in no segment form a group without a name.
func (in trendsInput) bySegment(accounts []trendGroup) (groups []trendGroup) {
	var conditions []string
	for _, s := range in.members.Segments {
		conditions = append(conditions, "account."+s.Filter)
		groups = append(groups, trendGroup{key: crm.TextValue(s.Name), condition: "account." + s.Filter})
	}
	others := trendGroup{condition: "!(" + strings.Join(conditions, " || ") + ")"}
	for _, account := range accounts {
		if i, ok := in.members.ByAccount[account.key.Link()]; ok {
			groups[i].add(account)
		} else {
			others.add(account)
		}
	}
	return append(groups, others)
}

func (in trendsInput) trend(g trendGroup) api.Trend {
	filter := report.AndFilters(in.Filter, g.condition)
	return api.Trend{
		Name:     g.key.String(),
		Previous: in.source.period(in.previous, g.previous, filter),
		Current:  in.source.period(in.current, g.current, filter),
		Change:   g.change(),
		Growth:   optionalRatio(g.change(), round3(g.previous)),
	}
}
