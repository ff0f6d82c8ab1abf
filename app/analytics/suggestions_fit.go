package analytics

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/analytics/basket"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
)

const (
	kindSuggestions      = "suggestions"
	maxSuggestedProducts = 1500
	suggestionTestDays   = 30
	minSuggestionTrials  = 20
)

// A suggester holds the parameters of a suggestions model.
type suggester struct {
	Products []crm.RecordID `json:"products"` // ascending; one for each entry of Model
	*basket.Model
	AccountBacktest *api.Backtest `json:"account_backtest,omitempty"`

	basis api.SalesBasis // of a fit on demand
}

func (s *Service) suggestionsKind() Kind {
	return Kind{Name: kindSuggestions, Settings: []string{"filter", "test_days", "source"},
		SetDefaults: s.setSource,
		Inputs: func(settings Settings) ([]Selection, error) {
			in, err := suggestionSettings(settings)
			src, sourceErr := parseSource(in.Source)
			products := Selection{Entity: "product", Paths: []string{field.Family, field.UnitPrice}}
			return []Selection{basketSelection(src, time.Unix(0, 0), in.Filter), products}, cmp.Or(err, sourceErr)
		},
		Fit: func(ctx context.Context, c *app.Call, settings Settings) (Fit, error) {
			in, err := suggestionSettings(settings)
			if err != nil {
				return Fit{}, err
			}
			return s.fitSuggestions(ctx, c, in)
		}}
}

func suggestionSettings(settings Settings) (in api.OnDemandSuggestionQuery, err error) {
	in.Source, in.AsOf, in.Filter = settings["source"], settings["as_of"], settings["filter"]
	if text := settings["test_days"]; text != "" {
		if in.TestDays, err = strconv.Atoi(text); err != nil || in.TestDays < 1 || in.TestDays > 366 {
			return in, app.Invalid("test_days", "%q is not an integer from 1 to 366", app.Truncate(text))
		}
	}
	return in, nil
}

// fitSuggestions returns a Fit whose Parameters are a *suggester.
func (s *Service) fitSuggestions(ctx context.Context, c *app.Call, in api.OnDemandSuggestionQuery) (Fit, error) {
	lines, err := app.Query(ctx, c, func(rd *app.Reader) (basketLines, error) {
		return s.basketLines(ctx, rd, in.Source, in.AsOf, in.Filter)
	})
	if err != nil {
		return Fit{}, err
	}
	orders, ids, err := lines.group()
	if err != nil {
		return Fit{}, err
	}
	products, err := app.Query(ctx, c, func(rd *app.Reader) ([]basket.Product, error) { return familiesAndPrices(rd, ids) })
	if err != nil {
		return Fit{}, err
	}
	to := orders[len(orders)-1].Day
	from := to + 1 - int32(cmp.Or(in.TestDays, suggestionTestDays))
	split := slices.IndexFunc(orders, func(o basket.Order) bool { return o.Day >= from })
	backtest := func(h basket.Hits) *api.Backtest {
		if h.Trials < minSuggestionTrials || split < minBaskets {
			return nil
		}
		return &api.Backtest{
			Metric:         "hit_rate",
			HigherIsBetter: true,
			Model:          float64(h.Model) / float64(h.Trials),
			Baseline:       float64(h.Popular) / float64(h.Trials),
			BaselineName:   "most_popular",
			From:           crm.DateDays(int64(from)).String(),
			To:             crm.DateDays(int64(to)).String(),
			Cases:          h.Trials,
		}
	}
	model, limit, err := largestSuggester(ctx, orders, products, ids)
	if err != nil {
		return Fit{}, adviseOnPatterns(err, "filter", "select fewer orders, such as those of the last year")
	}
	byOrder, byCustomer, err := basket.BackTest(ctx, orders[:split], orders[split:], products, limit)
	model.AccountBacktest, model.basis = backtest(byCustomer), lines.basis
	fit := Fit{Parameters: model, Records: len(orders), Backtest: backtest(byOrder)}
	if fit.Backtest == nil {
		fit.Note = fmt.Sprintf("A back-test needs %d %s with several products in the last %d days and %d %s before them, and found %d and %d.",
			minSuggestionTrials, lines.source.name, to-from+1, minBaskets, lines.source.name, byOrder.Trials, split)
	}
	if b := model.AccountBacktest; b != nil && !b.BeatsBaseline() {
		fit.Note = strings.TrimSpace(fit.Note + " For accounts, the suggestions did no better than the most popular products.")
	}
	if len(ids) > limit {
		fit.Note = strings.TrimSpace(fmt.Sprintf("%s Covers the %d most often ordered of %d products.", fit.Note, len(model.Products), len(ids)))
	}
	return fit, err
}

// largestSuggester covers as many products as fit in a model's record, and returns the limit that it used.
func largestSuggester(ctx context.Context, orders []basket.Order, products []basket.Product, ids []crm.RecordID) (_ *suggester, limit int, _ error) {
	const room = crm.MaxModelParameters - 512 // the rest is for the back-test
	for limit = maxSuggestedProducts; ; {
		m, err := basket.Fit(ctx, orders, products, limit)
		if err != nil {
			return nil, 0, err
		}
		out := &suggester{Model: m}
		for _, p := range m.Compact() {
			out.Products = append(out.Products, ids[p])
		}
		encoded, err := Fit{Parameters: out}.encodeParameters()
		if encoded.Len() <= room {
			return out, limit, err
		}
		limit = len(out.Products) * room / encoded.Len() * 98 / 100
	}
}

func familiesAndPrices(rd *app.Reader, ids []crm.RecordID) ([]basket.Product, error) {
	out := make([]basket.Product, len(ids))
	for i, id := range ids {
		r, err := rd.Record(catalog.Product, id)
		if err != nil {
			return nil, err
		}
		if r == nil {
			continue
		}
		if family, price := rd.Row(r).Value(field.Family), rd.Row(r).Value(field.UnitPrice); !family.IsNull() && !price.IsNull() {
			out[i] = basket.Product{Family: family.Str() + " " + price.Currency(), Price: float64(price.Int()) / math.Pow10(int(price.Scale()))}
		}
	}
	return out, nil
}
