package analytics

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/analytics"
	"github.com/tradepost-crm/tradepost/crm/analytics/basket"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/report"
)

// minBaskets is the number of orders that rules and suggestions need.
const minBaskets = 20

// basketSelection selects the lines that are not returns.
func basketSelection(src source, asOf time.Time, filter string) Selection {
	lines := src.lines()
	return Selection{Entity: lines.entity(), Paths: []string{src.document, field.Product, lines.path(field.Account), lines.date()},
		Filter: filter, Where: lines.upTo(asOf) + " && quantity > 0"}
}

// basketLines holds the columns of a basketSelection.
type basketLines struct {
	source                        source
	basis                         api.SalesBasis
	asOf                          time.Time
	order, product, account, date report.Vector
}

func (s *Service) basketLines(ctx context.Context, rd *app.Reader, sourceName, asOfText, filter string) (basketLines, error) {
	asOf, err := AsOf(rd, asOfText)
	if err == nil {
		_, err = app.EntityOf(rd.Schema(), "product")
	}
	if err != nil {
		return basketLines{}, err
	}
	src, err := s.chooseSource(ctx, rd, sourceName, asOf)
	if err != nil {
		return basketLines{}, err
	}
	f, err := s.Select(ctx, rd, basketSelection(src, asOf, filter))
	if err != nil {
		return basketLines{}, err
	}
	return basketLines{src, src.basis(f), asOf, f.Columns[0], f.Columns[1], f.Columns[2], f.Columns[3]}, nil
}

// group returns the orders by date, and the IDs of their products in ascending order. Sorting by ID makes the results
// the same at every node. The error says that there are too few orders.
func (l basketLines) group() (orders []basket.Order, products []crm.RecordID, _ error) {
	products, productRank := rankLinks(l.product.Links)
	_, orderRank := rankLinks(l.order.Links)
	orders = make([]basket.Order, len(orderRank))
	for row, product := range l.product.Codes {
		if product != 0 {
			o := &orders[orderRank[l.order.Codes[row]]]
			o.Customer, o.Day, o.Products = int32(l.account.Codes[row]), l.date.Days[row], append(o.Products, productRank[product])
		}
	}
	orders = slices.DeleteFunc(orders, func(o basket.Order) bool { return o.Products == nil })
	if len(orders) < minBaskets {
		return nil, nil, analytics.InsufficientOrders(l.source.name+" with products", len(orders), minBaskets)
	}
	for i, o := range orders {
		slices.Sort(o.Products)
		orders[i].Products = slices.Compact(o.Products)
	}
	slices.SortStableFunc(orders, func(a, b basket.Order) int { return cmp.Compare(a.Day, b.Day) })
	return orders, products, nil
}

func byRecordID(a, b crm.RecordID) int { return bytes.Compare(a[:], b[:]) }

// rankLinks returns the links other than null in ascending order, and the position of each code among them.
func rankLinks(links []crm.RecordID) (sorted []crm.RecordID, ranks []int32) {
	sorted = slices.DeleteFunc(slices.SortedFunc(slices.Values(links), byRecordID), crm.RecordID.IsZero)
	for _, id := range links {
		i, _ := slices.BinarySearchFunc(sorted, id, byRecordID)
		ranks = append(ranks, int32(i))
	}
	return sorted, ranks
}

func ruleThresholds(in api.AssociationQuery) (t basket.Thresholds, err error) {
	parse := func(name, text string, limit float64) float64 {
		v, parseErr := strconv.ParseFloat(text, 64)
		if inRange := v >= 0 && v <= limit; parseErr != nil || !inRange {
			err = app.Invalid(name, "%q is not a number from 0 to %.0f", app.Truncate(text), limit)
		}
		return v
	}
	t = basket.Thresholds{Support: parse("support", cmp.Or(in.Support, "0.01"), 1), Confidence: parse("confidence", cmp.Or(in.Confidence, "0.25"), 1),
		Lift: parse("lift", cmp.Or(in.Lift, "0"), 1e6), Items: cmp.Or(in.MaxItems, basket.MaxItems)}
	if in.Support == "" {
		t.Count = basket.MinEvidence
	}
	return t, err
}

// adviseOnPatterns turns basket.ErrTooManyPatterns into an error for the caller.
func adviseOnPatterns(err error, item, advice string) error {
	if errors.Is(err, basket.ErrTooManyPatterns) {
		return app.Invalid(item, "the orders have %v to analyze; %s", err, advice)
	}
	return err
}

// Rules returns the association rules of the orders that the caller may read.
func (s *Service) Rules(ctx context.Context, c *app.Call, in api.AssociationQuery) (out api.AssociationRules, _ error) {
	thresholds, err := ruleThresholds(in)
	if err != nil {
		return out, err
	}
	lines, err := app.Query(ctx, c, func(rd *app.Reader) (basketLines, error) {
		return s.basketLines(ctx, rd, in.Source, in.AsOf, in.Filter)
	})
	if err != nil {
		return out, err
	}
	orders, products, err := lines.group()
	if err != nil {
		return out, err
	}
	rules, err := basket.Mine(ctx, basket.Baskets(orders), thresholds)
	if err != nil {
		return out, adviseOnPatterns(err, "support", "raise the minimum support, or allow fewer products in a rule")
	}
	if measure := map[string]func(basket.Rule) float64{"support": basket.Rule.Support, "confidence": basket.Rule.Confidence}[in.Sort]; measure != nil {
		slices.SortStableFunc(rules, func(a, b basket.Rule) int { return cmp.Compare(measure(b), measure(a)) })
	}
	out = api.AssociationRules{
		AsOf:     lines.asOf.Format(time.DateOnly),
		Orders:   len(orders),
		Products: len(products),
		Total:    len(rules),
		Items:    []api.AssociationRule{},
	}
	out.SalesBasis = lines.basis
	freshness := *c.Freshness
	defer func() { c.Freshness = &freshness }() // the second read adds only names
	return app.Query(ctx, c, func(rd *app.Reader) (api.AssociationRules, error) {
		for _, r := range rules[:min(len(rules), cmp.Or(in.Limit, 50))] {
			item := api.AssociationRule{
				Orders:     r.Count,
				Support:    r.Support(),
				Confidence: r.Confidence(),
				Lift:       r.Lift(),
				Filter:     lines.source.upTo(lines.asOf),
			}
			var refs []api.RecordRef
			for _, p := range append(r.If, r.Then) {
				ref, err := productRef(rd, products[p])
				if err != nil {
					return out, err
				}
				refs = append(refs, ref)
				item.Filter += fmt.Sprintf(" && exists(%s, %s)", lines.source.lines().entity(),
					report.AndFilters(in.Filter, fmt.Sprintf("product == %q && quantity > 0", ref.ID)))
			}
			item.If, item.Then = refs[:len(r.If)], refs[len(r.If)]
			out.Items = append(out.Items, item)
		}
		return out, nil
	})
}

// productRef discloses a product. The title is empty if the caller may not read it.
func productRef(rd *app.Reader, id crm.RecordID) (api.RecordRef, error) {
	title, err := rd.Title(catalog.Product, id)
	return api.RecordRef{ID: rd.Disclose("product", id), Title: title}, err
}
