package catalog

import "github.com/tradepost-crm/tradepost/crm"

// asSetting makes the records of e the options of the fields that [setting] defines. Their name is the first field of
// the title.
func asSetting(e *crm.Entity) *crm.Entity {
	e.OptionSource = true
	e.Fields = append(e.Fields, text(crm.FieldSettingKey, "setting_key", "Internal key", derived),
		text(crm.FieldFormerNames, "former_names", "Former names", derived))
	return e
}

// setting defines a choice among the records of the entity source; see [crm.Setting].
func setting(id crm.FieldID, name, label, source string, opts ...fieldOption) *crm.Field {
	f := choice(id, name, label, opts...)
	f.Source, f.Indexed = source, true
	return f
}

func allowOther(f *crm.Field) { f.AllowOther = true }

func within(field string) fieldOption { return func(f *crm.Field) { f.Within = field } }
