package sales

import (
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// WinOpportunity returns the op that wins the opportunity of an accepted quote: it gets its pipeline's first won stage,
// today as its close date, and the quote's total without tax. There is no op unless v shows the opportunity, it is open,
// and its pipeline has a won stage. The caller must set BaseVersion.
func WinOpportunity(v crm.View, quote *crm.Record, today crm.Value) ([]crm.Op, error) {
	quotes, e := v.Schema().EntityByID(quote.Entity), v.Schema().Entity("opportunity")
	id := quotes.Row(quote).Link(field.Opportunity)
	if e == nil || id.IsZero() {
		return nil, nil
	}
	deal, err := v.Record(e.ID, id)
	if deal == nil || err != nil || deal.Deleted {
		return nil, err
	}
	stage := e.Field(field.Stage).Setting(e.Row(deal).Value(field.Stage))
	if stage == nil || stage.Result != crm.ResultOpen {
		return nil, nil
	}
	won := e.Field(field.Stage).Settings.In(stage.GroupKey).Find(func(s *crm.Setting) bool { return s.Result == crm.ResultWon })
	if won == nil {
		return nil, nil
	}
	values := inputs{}
	values.set(e, field.Stage, won.Value())
	values.set(e, field.CloseDate, today)
	net, ok := crm.Add(quotes.Row(quote).Value(field.TaxAmount).Negate(), quotes.Row(quote).Value(field.Total))
	if ok && quotes.Field(field.TaxAmount) != nil { // a hidden tax is not zero
		values.set(e, field.Amount, net)
	}
	return []crm.Op{{Kind: crm.OpPatch, Entity: e.ID, Record: id, Cells: values.sorted()}}, nil
}
