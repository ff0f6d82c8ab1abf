package records

import (
	"github.com/tradepost-crm/tradepost/app/dependency"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/rule"
	"github.com/tradepost-crm/tradepost/store"
)

// DescribeRule describes a rule for [dependency.Sources].
func DescribeRule(_ *store.Reader, r *crm.Record) (d dependency.Definition, err error) {
	d.Compile = func(s *crm.Schema) error { return rule.Check(s, crm.RuleOf(r)) }
	return d, nil
}

// DescribeView describes a saved view for [dependency.Sources].
func DescribeView(rd *store.Reader, r *crm.Record) (d dependency.Definition, err error) {
	d.Compile = func(s *crm.Schema) error { return validateView(viewOf(rd.Schema().EntityByID(r.Entity), r), s) }
	return d, nil
}
