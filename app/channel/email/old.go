package email

import (
	"time"

	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// staleAge is the age after which nobody expects an answer to an old email.
const staleAge = 30 * 24 * time.Hour

// oldStatus returns the values that give a case a status, or nil if an admin has removed that status.
func (p *planner) oldStatus(status string, closedAt crm.Value) channel.Values {
	if p.all.Schema().EntityByID(catalog.Case).Field(field.Status).Check(crm.ChoiceValue(status)) != nil {
		return nil
	}
	return channel.Values{field.Status: crm.ChoiceValue(status), field.ClosedAt: closedAt}
}

// updateOldCase lets the last email of a case that has only old email decide its status: it is open if that is a recent
// one from the customer. v has the values of the plan's activity.
func (p *planner) updateOldCase(out *plan, v channel.Values) error {
	c, err := p.all.Record(catalog.Case, v[field.Case].Link())
	row, isAnswer := p.all.Row(c), v[field.Direction].Str() == "out"
	if c == nil || v[field.ThirdParty].Bool() || !out.message.needsAnswer() || isAnswer && out.message.Automated {
		return err
	}
	if row.Text(field.CreatedBy) != actor || row.Has(field.CustomerMessageAt) || lastEditor(p.all, c, field.Status, field.Owner) != "" {
		return nil
	}
	var change channel.Values
	switch closed, done := row.Has(field.ClosedAt), isAnswer || out.stale; {
	case done && !closed:
		change = p.oldStatus("closed", crm.InstantValue(out.message.Arrived))
	case closed && !done:
		change = p.oldStatus("assigned", crm.Value{})
	}
	if change == nil {
		return nil
	}
	for r, err := range activitiesWith(p.all, field.Case, v[field.Case]) {
		other := p.all.Row(r)
		counts := !other.Value(field.ThirdParty).Bool() && other.Text(field.Automatic) != "auto_reply"
		if err != nil || counts && crm.Compare(other.Value(field.At), v[field.At]) > 0 {
			return err
		}
	}
	out.Ops = append(out.Ops, change.Patch(p.all, c))
	return nil
}
