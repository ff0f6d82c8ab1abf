package rule

import (
	"errors"
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/money"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// A Preview evaluates a rule against existing records without changing them.
type Preview struct {
	UTCOffset crm.UTCOffset // see [Records]
	Filter    query.Options // see [Records]

	rule *compiledRule
}

// NewPreview compiles the rule. It returns the same errors as [Check].
func NewPreview(s *crm.Schema, r *crm.Rule) (*Preview, error) {
	c, err := compileRule(s, r)
	return &Preview{rule: c}, err
}

// Entity returns the entity that the rule applies to.
func (p *Preview) Entity() *crm.Entity { return p.rule.entity }

// Evaluate describes how the record violates the rule, or returns "" if it does not. The result is the
// message that a user would see or, for a default or computed rule, the value that the rule would set
// instead of the current one. Transition rules never match, because the record is not changing. Errors
// come from linked.
func (p *Preview) Evaluate(r *crm.Record, linked func(crm.EntityID, crm.RecordID) (*crm.Record, error)) (string, error) {
	c, records := p.rule, Records{Now: r, Was: r, UTCOffset: p.UTCOffset, Linked: linked, Filter: p.Filter}
	if c.assigns() {
		return p.evaluateAssignment(records)
	}
	if c.Kind == crm.RuleMove || c.Kind == crm.RuleRequired && !r.Value(c.field.ID).IsNull() {
		return "", nil
	}
	switch holds, err := c.expr.Holds(records); {
	case errors.Is(err, errNoRate):
		return err.Error(), nil
	case errors.Is(err, ErrCostLimit):
		return ErrCostLimit.Message, nil
	case err != nil, holds != (c.Kind == crm.RuleRequired):
		return "", err
	}
	return c.errorItem() + ": " + c.violationMessage(r, r), nil
}

func (p *Preview) evaluateAssignment(records Records) (string, error) {
	f := p.rule.field
	current := records.Now.Value(f.ID)
	if p.rule.Kind == crm.RuleDefault && !current.IsNull() {
		return "", nil
	}
	v, err := p.rule.expr.Value(records)
	if errors.Is(err, errNoRate) {
		return err.Error(), nil
	}
	if err != nil && !errors.Is(err, ErrCostLimit) {
		return "", err
	}
	if v = money.OrIn(coerce(f, v), current.Currency()); v.Equal(current) {
		return "", nil
	}
	return fmt.Sprintf("%s: would be %q, not %q", f.Name, f.Display(v), f.Display(current)), nil
}
