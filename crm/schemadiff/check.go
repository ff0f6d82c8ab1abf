package schemadiff

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

var (
	namePattern     = regexp.MustCompile(`^[a-z][a-z0-9_]{0,62}$`)
	languagePattern = regexp.MustCompile(`^[a-z]{2}$`)
	seriesPattern   = regexp.MustCompile(`^[A-Z][A-Z0-9]{0,11}$`)
)

// maxLabelBytes is the maximum length of a label.
const maxLabelBytes = 120

// check validates the entities and fields that are new or changed in newSchema. [crm.NewSchema] has
// already checked that nodes can run with the schema. These checks catch likely admin mistakes.
func check(oldSchema, newSchema *crm.Schema) error {
	for _, e := range newSchema.Entities {
		if e.ID.IsSystem() {
			continue
		}
		old := oldSchema.EntityByID(e.ID)
		if err := checkEntity(old, e); err != nil {
			return prefixItem(e.Name, err)
		}
		for _, f := range e.Fields {
			var before *crm.Field
			if old != nil {
				before = old.FieldByID(f.ID)
			}
			if before != nil && sameDefinition(before, f) {
				continue
			}
			if err := checkField(newSchema, before, f); err != nil {
				return prefixItem(e.Name, prefixItem(f.Name, err))
			}
		}
	}
	return cmp.Or(checkReferences(newSchema), checkRetiredUnused(newSchema))
}

// checkReferences validates the reference tables that are in use.
func checkReferences(s *crm.Schema) error {
	taken := map[[2]string]bool{}
	for _, e := range s.Entities {
		if e.Reference == nil || e.Retired {
			continue
		}
		if key := e.Field(e.Reference.Key); key == nil || key.Kind != crm.Text || !key.Unique || key.Retired {
			return invalid(e.Name, "reference: the key must be an active, unique text field")
		}
		if e.ID < crm.FirstCustomEntity || e.Home != crm.HomeShared {
			return invalid(e.Name, "reference: a reference table must be a custom entity whose home is shared")
		}
		for _, j := range e.Reference.Joins {
			l, err := query.ResolveJoin(s, e, j)
			name := [2]string{j.Entity, j.Name}
			switch {
			case err != nil:
				return prefixItem(e.Name, err)
			case !namePattern.MatchString(j.Name) || query.Reserved(j.Name):
				return invalid(e.Name, "%.60q is not a valid name for a join; start with a letter, and use lower-case letters, digits and _", j.Name)
			case taken[name] || l.From.Entity.Field(j.Name) != nil:
				return invalid(e.Name,
					"%s would have two fields or joins named %s; give the join another name, as in other_name=%s.%s",
					j.Entity, j.Name, j.Entity, j.Field)
			case l.From.Field.Retired:
				return invalid(e.Name, "the table is joined to %s.%s, which must not be retired; change the join first", j.Entity, j.Field)
			}
			taken[name] = true
		}
	}
	return nil
}

func checkEntity(old, e *crm.Entity) error {
	switch {
	case old == nil && !namePattern.MatchString(e.Name):
		return invalid("", "a name must start with a letter and contain only lower-case letters, digits and _")
	case old == nil && Reserved(e.Name):
		return invalid("", "the name is reserved by the app or the API; choose another name and use this one as the label")
	case e.Label == "" || e.Plural == "" || len(e.Label) > maxLabelBytes || len(e.Plural) > maxLabelBytes:
		return invalid("", "label and plural must each be 1 to %d bytes long", maxLabelBytes)
	case !slices.Contains([]crm.Home{crm.HomeRoot, crm.HomeShared, crm.HomeHeadOffice}, e.Home):
		return invalid("", "home: %.40q is not %s", e.Home, memberFormats["home"])
	case old != nil && old.ID < crm.FirstCustomEntity && old.Scope != e.Scope:
		return invalid("", "scope: the scope of a built-in entity cannot be changed")
	case e.Scope == crm.ScopeSite && (e.Field(crm.SiteField) == nil || e.Field(crm.SiteField).Kind != crm.Text || e.Field(crm.SiteField).Retired):
		return invalid("", "scope: site settings need an active text field named %s, which says which site a record belongs to", crm.SiteField)
	case !slices.Contains([]crm.DeletePolicy{"", crm.DeleteReview, crm.EditWins, crm.DeleteWins}, e.Delete):
		return invalid("", "delete: %.40q is not %s", e.Delete, memberFormats["delete"])
	case len(e.Title) == 0:
		return invalid("", "title: at least one field is required for the display name of a record")
	case e.Owned && e.Parent == "":
		return invalid("", "owned: an owned record is deleted with its parent, but the entity has none; set parent to a link field")
	}
	if err := checkTranslations(e.Translations); err != nil {
		return err
	}
	return checkLayout(e)
}

func checkTranslations(all crm.Translations) error {
	for _, language := range slices.Sorted(maps.Keys(all)) {
		if !languagePattern.MatchString(language) {
			return invalid("", "translations: %.40q is not a language code; want two letters, such as fr", language)
		}
		for label, text := range all[language] {
			if text == "" || len(text) > maxLabelBytes {
				return invalid("", "translations: %s: %.60q needs a text of 1 to %d bytes", language, label, maxLabelBytes)
			}
		}
	}
	return nil
}

func checkLayout(e *crm.Entity) error {
	if e.Layout == nil {
		return nil
	}
	checkNames := func(where string, names []string, seen map[string]string) error {
		for _, name := range names {
			switch {
			case e.Field(name) == nil:
				return &crm.Error{Code: crm.CodeUnknownField, Message: "layout: " + where + ": unknown field " + name + query.Suggest(name, fieldNames(e))}
			case seen[name] == where:
				return invalid("", "layout: %s is in %s twice", name, where)
			case seen[name] != "":
				return invalid("", "layout: %s is in %s and in %s; a field may appear only once on a page", name, seen[name], where)
			}
			seen[name] = where
		}
		return nil
	}
	for i, names := range [][]string{e.Layout.List, e.Layout.Card, e.Layout.Header, e.Layout.Create} {
		if err := checkNames([]string{"list", "card", "header", "create"}[i], names, map[string]string{}); err != nil {
			return err
		}
	}
	onPage := map[string]string{}
	for _, s := range e.Layout.Page {
		if s.Label == "" || len(s.Label) > maxLabelBytes {
			return invalid("", "layout: a section needs a label of 1 to %d bytes", maxLabelBytes)
		}
		if err := checkNames(s.Label, s.Fields, onPage); err != nil {
			return err
		}
	}
	return checkNames("hidden", e.Layout.Hidden, onPage)
}

func fieldNames(e *crm.Entity) (out []string) {
	for _, f := range e.Fields {
		out = append(out, f.Name)
	}
	return out
}

// checkField validates a new or changed field. old is nil for a new one.
func checkField(s *crm.Schema, old, f *crm.Field) error {
	if f.Lookup != "" && (f.Kind != crm.Text || !slices.Contains([]string{crm.LookupSite, crm.LookupTerritory, crm.LookupTemplate}, f.Lookup)) {
		return invalid("", "lookup: use a text field with site.name, territory.code or message_template.name; for other records, use a link")
	}
	if f.Lookup == crm.LookupTemplate && !f.Indexed {
		return invalid("", "lookup: a field that names a template must be indexed, so that it follows a rename")
	}
	switch {
	case old == nil && !namePattern.MatchString(f.Name):
		return invalid("", "a name must start with a letter and contain only lower-case letters, digits and _")
	case old == nil && query.Reserved(f.Name):
		return invalid("", "%s is a reserved word in filters and rules; choose another name and use this one as the label", f.Name)
	case f.Label == "" || len(f.Label) > maxLabelBytes:
		return invalid("", "label must be 1 to %d bytes long", maxLabelBytes)
	case old != nil && old.Kind != f.Kind:
		return invalid("", "the kind cannot be changed from %s because records store such values; "+
			"add a field of kind %s under another name, copy the values with an export and an import, and retire this one",
			old.Kind, f.Kind)
	case old != nil && old.Target != f.Target:
		return invalid("", "the target cannot be changed from %s because records link to it; add another field and retire this one", old.Target)
	case old != nil && old.Money && !f.Money:
		return invalid("", "money: cannot be turned off because records store amounts with a currency; add another field and retire this one")
	}
	for _, validate := range []func(*crm.Schema, *crm.Field) error{checkKind, checkOptions, checkSeries} {
		if err := validate(s, f); err != nil {
			return err
		}
	}
	if f.Unique && f.Default != "" {
		return invalid("", "default: a unique field cannot have a default, because all records would get the same value")
	}
	if _, err := f.ParseText(f.Default); err != nil {
		return invalid("", "default: %.60q is not valid for the field: %v", f.Default, err)
	}
	return nil
}

// checkKind validates the attributes that apply only to certain field kinds.
func checkKind(_ *crm.Schema, f *crm.Field) error {
	hasKind := func(kinds ...crm.Kind) bool { return slices.Contains(kinds, f.Kind) }
	for _, m := range []struct {
		name         string
		set, allowed bool
		where        string
	}{
		{"target", f.Target != "", hasKind(crm.Link), "a link"},
		{"allow_cycles", f.AllowCycles, hasKind(crm.Link), "a link"},
		{"money", f.Money, hasKind(crm.Decimal), "a decimal"},
		{"percent", f.Percent, hasKind(crm.Decimal), "a decimal"},
		{"scale", f.Scale != 0, hasKind(crm.Decimal), "a decimal"},
		{"options", f.Options != nil, hasKind(crm.Choice, crm.Choices), "a choice or choices"},
		{"moves", f.Moves != nil, hasKind(crm.Choice), "a choice"},
		{"unique", f.Unique, !hasKind(crm.Choices, crm.Address, crm.Bool, crm.Encrypted), "a single value that can identify a record"},
		{"ignore_case", f.IgnoreCase, hasKind(crm.Text, crm.URL, crm.Email), "text, a URL or an email address"},
		{"search", f.Search, !hasKind(crm.Encrypted), "an unencrypted field"},
		{"default", f.Default != "", !hasKind(crm.Encrypted), "an unencrypted field"},
		{"format", f.Format != "", hasKind(crm.Encrypted, crm.Choices), "an encrypted field or choices"},
		{"indexed", f.Indexed, !hasKind(crm.Address), "a field that is not an address"},
		{"policy transition", f.Policy == crm.Transition, hasKind(crm.Choice), "a choice"},
		{"policy set", f.Policy == crm.AddWins, hasKind(crm.Choices), "choices"},
		{"policy counter", f.Policy == crm.Counter, hasKind(crm.Integer, crm.Decimal), "an integer or decimal"},
		{"policy strictest", f.Policy == crm.Strictest, hasKind(crm.Bool, crm.Date, crm.Instant), "a bool, date or instant"},
	} {
		if m.set && !m.allowed {
			return invalid("", "%s: not allowed for a field of kind %s; it applies only to %s", m.name, f.Kind, m.where)
		}
	}
	switch {
	case f.Kind == crm.Link && f.Target == "":
		return invalid("", "a link needs a target: the entity that it links to")
	case !slices.Contains([]crm.Policy{"", crm.Latest, crm.AddWins, crm.Counter, crm.Transition, crm.Review, crm.Strictest}, f.Policy):
		return invalid("", "policy: %.40q is not %s", f.Policy, memberFormats["policy"])
	case f.Percent && (f.Money || f.Policy == crm.Counter):
		return invalid("", "percent: a percentage cannot also be money or a counter")
	case f.Scale > crm.MaxScale:
		return invalid("", "scale: at most %d decimal places are supported", crm.MaxScale)
	case f.Format != "" && f.ElementKind() == f.Kind && (f.Kind != crm.Encrypted || f.Format != crm.FormatIBAN):
		return invalid("", "format: %.40q is not %s", f.Format, memberFormats["format"])
	case f.IsLongText() && (f.Max > crm.MaxLongText || f.Indexed || f.Unique):
		return invalid("", "max: want 1 to %d bytes, or up to %d for text without an index", crm.MaxText, crm.MaxLongText)
	case f.Max < 0 || f.Max > crm.MaxText && !f.IsLongText():
		return invalid("", "max: want 1 to %d bytes", crm.MaxText)
	}
	return nil
}

func checkOptions(_ *crm.Schema, f *crm.Field) error {
	var values []string
	for _, o := range f.Definition().Options {
		switch {
		case strings.TrimSpace(o.Value) != o.Value || o.Value == "" || len(o.Value) > crm.MaxSetElementBytes || strings.ContainsAny(o.Value, ";|"):
			return invalid("", "options: %.60q is not a valid value; want 1 to %d bytes without ; and |", o.Value, crm.MaxSetElementBytes)
		case slices.ContainsFunc(values, func(v string) bool { return crm.FoldText(v) == crm.FoldText(o.Value) }):
			return invalid("", "options: %.60q appears twice", o.Value)
		case o.Color != "" && !slices.Contains(crm.Colors, o.Color):
			return invalid("", "options: %.40q is not a color; use one of %s", o.Color, strings.Join(crm.Colors, ", "))
		}
		values = append(values, o.Value)
	}
	for _, m := range f.Moves {
		if m[0] == "" || m[1] == "" {
			return invalid("", "moves: %s%s: want two options, from and to", m[0], m[1])
		}
		for _, v := range m {
			if !slices.Contains(values, v) {
				return invalid("", "moves: %s → %s: %.60q is not an option%s", m[0], m[1], v, query.Suggest(v, values))
			}
		}
	}
	return nil
}

// checkSeries validates a number series. A series belongs to one field, because two would share its
// counter.
func checkSeries(s *crm.Schema, f *crm.Field) error {
	switch {
	case f.Series == "" && (f.NumberFormat != "" || f.NumberStart != 0):
		return invalid("", "number_format and number_start apply only to a field with a series; set series too")
	case f.Series == "":
		return nil
	case f.NumberFormat != "" && (!crm.IsNumberFormat(f.NumberFormat) || len(f.NumberFormat) > 40):
		return invalid("", "number_format: want a format such as INV-{YYYY}-{0000}, with capital letters only in its first word and the counter last")
	case f.NumberStart < 0 || f.NumberStart >= 1e12:
		return invalid("", "number_start: want a positive number of at most 12 digits")
	case f.Kind != crm.Text:
		return invalid("", "series: numbers such as %s-LISBON-000001 are text; make it a field of kind text", f.Series)
	case !seriesPattern.MatchString(f.Series):
		return invalid("", "series: want 1 to 12 capital letters and digits, starting with a letter")
	case !f.Unique || !f.Immutable:
		return invalid("", "series: a number identifies one record permanently; keep unique and immutable enabled")
	}
	for _, e := range s.Entities {
		for _, o := range e.Fields {
			if o.Series != "" && o.Series != f.Series && o.Numbering("") == f.Numbering("") {
				return invalid("", "number_format: %s.%s already has this format; choose another prefix", e.Name, o.Name)
			}
			if o != f && o.Series == f.Series {
				return invalid("", "series: %s is already used by %s.%s; choose another prefix", f.Series, e.Name, o.Name)
			}
		}
	}
	return nil
}

// checkRetiredUnused rejects retiring an entity or field that is still in use.
func checkRetiredUnused(s *crm.Schema) error {
	for _, e := range s.Entities {
		if e.Retired {
			continue
		}
		checkNotRetired := func(usage string, fields ...string) error {
			for _, name := range fields {
				if f := e.Field(name); f != nil && f.Retired {
					return invalid(e.Name+"."+name, "cannot retire the field: it is %s of %s; change that first", usage, e.Name)
				}
			}
			return nil
		}
		if err := checkNotRetired("in the title", e.Title...); err != nil {
			return err
		}
		if err := checkNotRetired("the parent", e.Parent); err != nil {
			return err
		}
		for _, x := range e.Indexes {
			if x.ID < declaredIndexLimit {
				if err := checkNotRetired("in an index", x.Fields...); err != nil {
					return err
				}
			}
		}
		for _, f := range e.ActiveFields() {
			if t := s.Entity(f.Target); t != nil && t.Retired {
				return invalid(t.Name, "cannot retire the entity: %s.%s links to it; retire that field first", e.Name, f.Name)
			}
		}
	}
	return nil
}
