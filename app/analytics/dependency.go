package analytics

import (
	"cmp"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/dependency"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/store"
)

// Describe describes a model for [dependency.Sources].
func (s *Service) Describe(_ *store.Reader, r *crm.Record) (d dependency.Definition, err error) {
	m, err := decodeModel(r)
	d.Compile = func(schema *crm.Schema) error {
		kind, err := s.kind(m.Kind)
		if err != nil {
			return err
		}
		inputs, err := kind.Inputs(m.Settings)
		for _, in := range inputs {
			err = cmp.Or(err, in.checkNames(schema))
		}
		return err
	}
	return d, err
}

// checkNames returns an error unless the schema has everything that the selection names.
func (sel Selection) checkNames(schema *crm.Schema) error {
	e, err := app.EntityOf(schema, sel.Entity)
	if err == nil && sel.credits != nil {
		err = sel.credits.checkNames(schema)
	}
	if err != nil {
		return err
	}
	for _, text := range sel.paths() {
		if _, err := query.ParsePath(schema, e, text); err != nil {
			return err
		}
	}
	return cmp.Or(app.CheckFilter(schema, e, sel.Filter), app.CheckFilter(schema, e, sel.Where))
}
