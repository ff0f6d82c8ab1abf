package decide

import (
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
)

// Break returns the error that ends the Mutation because r, as it would be, breaks the
// rule. If the author's node knew the rule the Mutation is rejected. If the rule is
// newer than that the author has done nothing wrong: the whole Mutation is parked, and
// can be applied again as it is or with what the rule wants.
func (t *Draft) Break(rule *crm.Rule, r *crm.Record, why *crm.Error) error {
	known := t.d.env.Lineage.Clamp(crm.Token{Rev: t.d.m.Schema}, t.d.m.Timeline).Rev
	b := &rejection{why: *why, rule: rule, known: known, about: r}
	if b.parks() {
		b.why.Message += fmt.Sprintf(" (the rule %q is of version %d; the edit was made under version %d, and waits)", rule.Name, rule.Version, known)
	}
	return b
}

// parks reports whether the Mutation waits for a person rather than being refused.
func (r *rejection) parks() bool { return r.rule != nil && r.rule.Version > r.known }

// tellRule notes which rule was broken, and what the author's node knew.
func (d *decider) tellRule(note *crm.Record, r *rejection) {
	if r.rule == nil {
		return
	}
	d.tell(note, crm.AttentionRule, crm.TextValue(r.rule.Name))
	d.tell(note, crm.AttentionRuleVersion, crm.IntegerValue(int64(r.rule.Version)))
	d.tell(note, crm.AttentionKnown, crm.IntegerValue(int64(r.known)))
}
