package rule

import (
	"cmp"
	"errors"
	"fmt"

	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/money"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// errNoRate is the cause of the error of an expression whose result depends on a missing exchange rate.
var errNoRate = errors.New("add the rate under Settings > Exchange rates")

// ratesFor returns the Converter that compares v and w. If a rate is missing, it returns a CEL error instead, which
// && and || ignore if their other operand decides the result. ev is nil if neither value is an amount.
func (ev *evaluation) ratesFor(v, w crm.Value) (*money.Converter, ref.Val) {
	if ev == nil || !isNumber(v) || !isNumber(w) || cmp.Or(v.Currency(), ev.currency) == cmp.Or(w.Currency(), ev.currency) {
		return nil, nil
	}
	if ev.rates == nil && ev.err == nil {
		ev.rates, ev.err = ev.Filter.Rates.On(ev.Filter.Zone)
	}
	if _, ok := ev.rates.Compare(v, w); ok || ev.rates.Currency() == "" {
		return ev.rates, nil
	}
	if _, ok := ev.rates.Value(v); ok {
		v = w
	}
	ev.unrated = v.Currency()
	return nil, types.WrapErr(errNoRate)
}

func (ev *evaluation) noRateError() error {
	return &crm.Error{Code: crm.CodeRule, Err: errNoRate,
		Message: fmt.Sprintf("there is no exchange rate from %s to %s", ev.unrated, ev.rates.Currency())}
}

// test evaluates a condition of the filter language.
func (ev *evaluation) test(n *query.Node, v crm.Value) ref.Val {
	for _, w := range n.Values {
		switch rates, failure := ev.ratesFor(v, w); {
		case failure != nil:
			return failure
		case rates != nil:
			n = n.WithRates(rates)
		}
	}
	return types.Bool(n.Test(v))
}

// evaluationOf returns the evaluation that one of two values refers to, or nil.
func evaluationOf(v, w ref.Val) *evaluation {
	a, _ := v.(celValue)
	b, _ := w.(celValue)
	return cmp.Or(a.ev, b.ev)
}

// attach makes the result of an operation refer to the evaluation of its operands.
func (ev *evaluation) attach(result ref.Val) ref.Val {
	if v, ok := result.(celValue); ok && ev != nil {
		v.ev = ev
		return v
	}
	return result
}

// bindThresholds handles the bound operands of a comparison. Beside an amount, a text such as "1000 EUR" is an amount.
func (b *binder) bindThresholds(args []ast.Expr) error {
	for i, arg := range args {
		if b.unitOf(args[1-i]) != unitMoney || b.unitOf(arg) != unitPlain || arg.Kind() == ast.LiteralKind {
			continue
		}
		threshold := crm.IntegerValue(1) // stands for any computed number
		if s := b.slotOf(arg); s != nil && s.path == nil {
			field := crm.Field{Kind: crm.Decimal, Money: true}
			if amount, err := field.ParseText(s.constant.Str()); err == nil && amount.Currency() != "" {
				s.constant = amount
			}
			threshold = s.constant
		}
		if err := query.CheckThreshold(b.schema, threshold); err != nil {
			return err
		}
	}
	return nil
}
