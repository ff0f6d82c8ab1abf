package dependency

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// settingMatcher matches the definitions that compile only while a name of the setting exists.
func settingMatcher(schema *crm.Schema, e *crm.Entity, s *crm.Setting) matcher {
	records := schema.SettingRecords()
	for _, name := range append([]string{s.Name}, s.FormerNames...) {
		if matches := schema.Settings(e.Name).Matching(name); matches.ByKey(s.Key) != nil {
			records = slices.DeleteFunc(records, func(r *crm.Record) bool {
				return matches.Find(func(m *crm.Setting) bool { return m.Record == r }) != nil
			})
		}
	}
	all, reduced := withoutOtherValues(schema, schema.SettingRecords(), e), withoutOtherValues(schema, records, e)
	return func(d stored) bool { return d.Compile != nil && d.Compile(reduced) != nil && d.Compile(all) == nil }
}

// withoutOtherValues returns a schema with the given settings, whose fields accept only existing settings of e.
func withoutOtherValues(schema *crm.Schema, settings []*crm.Record, e *crm.Entity) *crm.Schema {
	out := schema.WithSettings(settings) // copies the fields that have a source
	for _, c := range out.SettingFields(e) {
		c.Field.AllowOther = false
	}
	return out
}
