package template

import (
	"github.com/tradepost-crm/tradepost/app/dependency"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// Describe describes a template for [dependency.Sources].
func Describe(rd *store.Reader, r *crm.Record) (d dependency.Definition, err error) {
	template := rd.Row(r)
	d.Compile = func(s *crm.Schema) error { return validateText(unscoped{s}, template) }
	return d, nil
}

// unscoped is the [Schemas] of a caller from whom nothing is hidden.
type unscoped struct{ schema *crm.Schema }

func (u unscoped) Schema() *crm.Schema     { return u.schema }
func (u unscoped) FullSchema() *crm.Schema { return u.schema }
