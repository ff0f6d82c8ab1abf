package decide

import "github.com/tradepost-crm/tradepost/crm"

// Violation returns the error that aborts the mutation because the new state r violates the rule. If the
// author's node knew the rule, the mutation is rejected. If the rule is newer, the whole mutation is
// parked, and can be reapplied unchanged or corrected.
func (dr *Draft) Violation(rule *crm.Rule, r *crm.Record, why *crm.Error) error {
	authorSchema := dr.d.env.Lineage.Clamp(crm.Version{Rev: dr.d.m.Schema}, dr.d.m.Timeline).Rev
	return &rejection{reason: *why, rule: rule, authorSchema: authorSchema, record: r}
}

// Park makes the error of [Draft.Violation] park a branch's mutation instead of rejecting it. Use it
// if the cause is a change that the author may not have seen.
func (dr *Draft) Park(refusal error) error {
	if rej, ok := asRejection(refusal); ok && rej.rule != nil { // [crm.Outcome.Applied] relies on the code
		rej.parked = !dr.AtMaster()
	}
	return refusal
}

// shouldPark reports whether the mutation is parked for review instead of rejected, because it changes an
// issued document, the violated rule is newer than the author's schema, or [Draft.Park] says so.
func (r *rejection) shouldPark() bool {
	return r.held || r.parked || r.rule != nil && r.rule.Version > r.authorSchema
}

// setRuleFields stores the violated rule and the author's schema version in the review item.
func (rl *reviewList) setRuleFields(item *crm.Record, r *rejection) {
	if r.rule == nil {
		return
	}
	rl.setField(item, crm.ReviewRule, crm.TextValue(r.rule.Name))
	rl.setField(item, crm.ReviewRuleVersion, crm.IntegerValue(int64(r.rule.Version)))
	rl.setField(item, crm.ReviewAuthorSchema, crm.IntegerValue(int64(r.authorSchema)))
}
