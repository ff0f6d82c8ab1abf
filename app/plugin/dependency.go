package plugin

import (
	"github.com/tradepost-crm/tradepost/app/dependency"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// Describe describes a plug-in for [dependency.Sources].
func Describe(rd *store.Reader, r *crm.Record) (d dependency.Definition, err error) {
	p, err := find(rd, r.Value(crm.PluginName).Str())
	d.Compile = func(s *crm.Schema) error {
		for entity, permission := range p.Permissions {
			if err := checkPermission(s, entity, permission); err != nil {
				return err
			}
		}
		return nil
	}
	return d, err
}
