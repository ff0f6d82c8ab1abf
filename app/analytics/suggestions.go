package analytics

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/analytics/basket"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/query"
)

const maxTargetProducts = 200

// Suggestions returns the products that a saved model suggests. Record pages always ask, so the lack of a model is an
// empty result instead of an error.
func (s *Service) Suggestions(rd *app.Reader, in api.SuggestionQuery) (api.Suggestions, error) {
	m, err := s.suggestionsModel(rd, in.Model)
	if m == nil {
		return api.Suggestions{Items: []api.Suggestion{}}, err
	}
	model, err := Parameters[suggester](m)
	if err != nil {
		return api.Suggestions{}, err
	}
	basis := api.SalesBasis{Source: m.Settings["source"]} // a model covers the whole company
	items, err := model.suggest(rd, in.SuggestionTarget, basis.Source, "")
	return api.Suggestions{SalesBasis: basis, Model: m.Name, Items: items, Backtest: m.Fit.Backtest,
		AccountBacktest: model.AccountBacktest, Note: m.Fit.Note}, err
}

func (s *Service) suggestionsModel(rd *app.Reader, name string) (*Model, error) {
	if name != "" {
		return s.FittedByName(rd, kindSuggestions, name)
	}
	models, err := s.Fitted(rd, kindSuggestions)
	return cmp.Or(models...), err
}

// SuggestionsOnDemand fits a model to the orders that the caller may read, and returns its suggestions.
func (s *Service) SuggestionsOnDemand(ctx context.Context, c *app.Call, in api.OnDemandSuggestionQuery) (api.Suggestions, error) {
	fit, err := s.fitSuggestions(ctx, c, in)
	if err != nil {
		return api.Suggestions{}, err
	}
	model := fit.Parameters.(*suggester)
	items, err := app.Query(ctx, c, func(rd *app.Reader) ([]api.Suggestion, error) {
		return model.suggest(rd, in.SuggestionTarget, model.basis.Source, in.AsOf)
	})
	return api.Suggestions{SalesBasis: model.basis, Items: items, Backtest: fit.Backtest,
		AccountBacktest: model.AccountBacktest, Note: fit.Note}, err
}

// suggest leaves out products that are no longer sold, or that the caller may not read.
func (m *suggester) suggest(rd *app.Reader, target api.SuggestionTarget, sourceName, asOf string) ([]api.Suggestion, error) {
	src, err := parseSource(sourceName)
	if err != nil {
		return nil, err
	}
	ids, err := targetProducts(rd, src, target, asOf)
	if err != nil {
		return nil, err
	}
	var have []int32
	for _, id := range ids {
		if i, ok := slices.BinarySearchFunc(m.Products, id, byRecordID); ok {
			have = append(have, int32(i))
		}
	}
	out := []api.Suggestion{}
	for _, s := range m.Suggest(have) {
		r, err := rd.Record(catalog.Product, m.Products[s.Product])
		if err != nil {
			return nil, err
		}
		if r == nil || r.Deleted || rd.Row(r).Value(field.Discontinued).Bool() ||
			rd.Row(r).Value(field.Active).Equal(crm.BoolValue(false)) {
			continue
		}
		item := api.Suggestion{Kind: "cross_sell", Count: s.Count, Of: s.Of, Confidence: s.Confidence(), Lift: s.Lift}
		if s.UpSell {
			item.Kind = "up_sell"
		}
		if item.Product, err = productRef(rd, r.ID); err == nil {
			item.Because, err = productRef(rd, m.Products[s.Because])
		}
		if out = append(out, item); err != nil || len(out) == cmp.Or(target.Limit, basket.Shown) {
			return out, err
		}
	}
	return out, nil
}

// targetProducts returns the listed products, and those of the account's recent orders.
func targetProducts(rd *app.Reader, src source, target api.SuggestionTarget, asOf string) (ids []crm.RecordID, _ error) {
	for text := range strings.FieldsSeq(strings.ReplaceAll(target.Products, ",", " ")) {
		id, err := app.ParseID("products", text)
		if err != nil {
			return nil, err
		}
		if ids = append(ids, id); len(ids) > maxTargetProducts {
			return nil, app.Invalid("products", "list at most %d products", maxTargetProducts)
		}
	}
	if target.Account == "" {
		return ids, nil
	}
	id, err := app.ParseID("account", target.Account)
	if err != nil {
		return nil, err
	}
	_, account, err := app.LiveRecord(rd.Reader, "account", id)
	if err != nil {
		return nil, err
	}
	day, err := AsOf(rd, asOf)
	if err != nil {
		return nil, err
	}
	recent, err := recentProducts(rd, src, fmt.Sprintf("account == %q && %s", rd.Disclose("account", account.ID), src.upTo(day)))
	return append(ids, recent...), err
}

// recentProducts returns what was purchased in the latest orders that match a filter. It reads through indexes, so its
// cost does not depend on the size of the database or on the column cache.
func recentProducts(rd *app.Reader, src source, filter string) (ids []crm.RecordID, err error) {
	if _, err := basketSelection(src, rd.App.Now(), "").parse(rd); err != nil { // the fields below must be visible
		return nil, err
	}
	order, line := rd.Schema().Entity(src.document), rd.Schema().Entity(src.lines().entity())
	list := query.List{Entity: order, Limit: basket.RecentOrders, Fields: []*crm.Field{}}
	if list.Where, err = query.Parse(rd.Schema(), order, filter); err == nil {
		list.Sort, err = query.ParseSort(order, "-"+src.date())
	}
	if err != nil {
		return nil, err
	}
	page, err := rd.List(list)
	product, quantity := line.Field(field.Product).ID, line.Field(field.Quantity).ID
	for _, o := range page.Records {
		for l, err := range rd.Having(line, line.Field(src.document), crm.LinkValue(o.ID)) {
			if err != nil {
				return nil, err
			}
			if rd.RecordsScanned++; l.Value(quantity).Int() > 0 && !l.Value(product).IsNull() {
				ids = append(ids, l.Value(product).Link())
			}
		}
		if len(ids) >= basket.RecentLines {
			break
		}
	}
	return ids, err
}
