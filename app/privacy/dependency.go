package privacy

import (
	"github.com/tradepost-crm/tradepost/app/dependency"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/privacy"
	"github.com/tradepost-crm/tradepost/store"
)

// DescribeRule describes a retention rule for [dependency.Sources].
func DescribeRule(rd *store.Reader, r *crm.Record) (d dependency.Definition, err error) {
	e := rd.Schema().EntityByID(r.Entity)
	author, _ := authorOfRule(e, r)
	d.Names = dependency.Names{catalog.User: {author.Actor}}
	d.Compile = func(s *crm.Schema) error {
		_, err := privacy.RuleOf(s, e, r, nil)
		return err
	}
	return d, nil
}
