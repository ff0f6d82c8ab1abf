package schemadiff

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

var (
	names     = regexp.MustCompile(`^[a-z][a-z0-9_]{0,62}$`)
	languages = regexp.MustCompile(`^[a-z]{2}$`)
	series    = regexp.MustCompile(`^[A-Z][A-Z0-9]{0,11}$`)
)

// maxLabel bounds what people read, in bytes.
const maxLabel = 120

// check judges what is new or other in now. [crm.NewSchema] has judged whether nodes can
// work under it; this is about what an admin would regret.
func check(was, now *crm.Schema) error {
	for _, e := range now.Entities {
		if e.ID < crm.FirstEntity {
			continue
		}
		old := was.EntityByID(e.ID)
		if err := checkEntity(old, e); err != nil {
			return within(e.Name, err)
		}
		for _, f := range e.Fields {
			var before *crm.Field
			if old != nil {
				before = old.FieldByID(f.ID)
			}
			if before != nil && len(differ(membersOf(before), membersOf(f))) == 0 {
				continue
			}
			if err := checkField(now, before, f); err != nil {
				return within(e.Name, within(f.Name, err))
			}
		}
	}
	return checkUse(now)
}

func checkEntity(old, e *crm.Entity) error {
	switch {
	case old == nil && !names.MatchString(e.Name):
		return wrong("", "a name has small letters, digits and _, and begins with a letter")
	case old == nil && Taken(e.Name):
		return wrong("", "the app or the API has a page of that name; choose another, and this one as its label")
	case e.Label == "" || e.Plural == "" || len(e.Label) > maxLabel || len(e.Plural) > maxLabel:
		return wrong("", "label and plural are what people read: want 1 to %d bytes each", maxLabel)
	case !slices.Contains([]crm.Home{crm.HomeRoot, crm.HomeShared, crm.HomeHeadOffice}, e.Home):
		return wrong("", "home: %.40q is not %s", e.Home, forms["home"])
	case !slices.Contains([]crm.DeletePolicy{"", crm.DeleteReview, crm.EditWins, crm.DeleteWins}, e.Delete):
		return wrong("", "delete: %.40q is not %s", e.Delete, forms["delete"])
	case len(e.Title) == 0:
		return wrong("", "title: want at least one field that names a record to people")
	case e.Owned && e.Parent == "":
		return wrong("", "owned: a record is deleted with its parent, and the entity has none; name the link field with parent")
	}
	if err := checkTranslations(e.Translations); err != nil {
		return err
	}
	return checkLayout(e)
}

func checkTranslations(all crm.Translations) error {
	for _, language := range slices.Sorted(maps.Keys(all)) {
		if !languages.MatchString(language) {
			return wrong("", "translations: %.40q is no language; want two letters, such as fr", language)
		}
		for label, text := range all[language] {
			if text == "" || len(text) > maxLabel {
				return wrong("", "translations: %s: %.60q needs a text of 1 to %d bytes", language, label, maxLabel)
			}
		}
	}
	return nil
}

func checkLayout(e *crm.Entity) error {
	if e.Layout == nil {
		return nil
	}
	seen := map[string]string{}
	look := func(where string, list []string) error {
		for _, name := range list {
			switch {
			case e.Field(name) == nil:
				return &crm.Error{Code: crm.CodeUnknownField, Message: "layout: " + where + ": there is no field " + name + query.Suggest(name, fieldNames(e))}
			case where != "list" && seen[name] != "":
				return wrong("", "layout: %s is in %s and in %s; a page shows a field once", name, seen[name], where)
			case where != "list":
				seen[name] = where
			}
		}
		return nil
	}
	if err := look("list", e.Layout.List); err != nil {
		return err
	}
	for _, s := range e.Layout.Page {
		if s.Label == "" || len(s.Label) > maxLabel {
			return wrong("", "layout: a section needs a label of 1 to %d bytes", maxLabel)
		}
		if err := look(s.Label, s.Fields); err != nil {
			return err
		}
	}
	return look("hidden", e.Layout.Hidden)
}

func fieldNames(e *crm.Entity) (out []string) {
	for _, f := range e.Fields {
		out = append(out, f.Name)
	}
	return out
}

// checkField judges a field that is new, or other than old.
func checkField(s *crm.Schema, old, f *crm.Field) error {
	switch {
	case old == nil && !names.MatchString(f.Name):
		return wrong("", "a name has small letters, digits and _, and begins with a letter")
	case old == nil && query.Reserved(f.Name):
		return wrong("", "filters and rules could not name the field, because %s is a word of their language; choose another name, and this one as its label", f.Name)
	case f.Label == "" || len(f.Label) > maxLabel:
		return wrong("", "label is what people read: want 1 to %d bytes", maxLabel)
	case old != nil && old.Kind != f.Kind:
		return wrong("", "its kind is %s and stays so, because its records hold such values; add a field of kind %s under another name, copy the values with an export and an import, and retire this one", old.Kind, f.Kind)
	case old != nil && old.Target != f.Target:
		return wrong("", "it links to %s and stays so, because its records do; add another field, and retire this one", old.Target)
	case old != nil && old.Money && !f.Money:
		return wrong("", "money: its records hold amounts with a currency; add another field, and retire this one")
	}
	for _, judge := range []func(*crm.Schema, *crm.Field) error{checkKind, checkOptions, checkSeries} {
		if err := judge(s, f); err != nil {
			return err
		}
	}
	if f.Unique && f.Default != "" {
		return wrong("", "default: all records would have the same value, and the field is unique")
	}
	if _, err := f.ParseText(f.Default); err != nil {
		return wrong("", "default: %.60q does not fit the field: %v", f.Default, err)
	}
	return nil
}

// checkKind judges what only fields of some kinds have.
func checkKind(_ *crm.Schema, f *crm.Field) error {
	is := func(kinds ...crm.Kind) bool { return slices.Contains(kinds, f.Kind) }
	for _, m := range []struct {
		name     string
		set, may bool
		where    string
	}{
		{"target", f.Target != "", is(crm.Link), "a link"},
		{"money", f.Money, is(crm.Decimal), "a decimal"},
		{"scale", f.Scale != 0, is(crm.Decimal), "a decimal"},
		{"options", f.Options != nil, is(crm.Choice, crm.Choices), "a choice or choices"},
		{"moves", f.Moves != nil, is(crm.Choice), "a choice"},
		{"unique", f.Unique, !is(crm.Choices, crm.Address, crm.Bool, crm.Sealed), "one value that tells records apart"},
		{"search", f.Search, !is(crm.Sealed), "what everybody reads who sees the record"},
		{"default", f.Default != "", !is(crm.Sealed), "what everybody reads who sees the record"},
		{"format", f.Format != "", is(crm.Sealed), "a sealed field"},
		{"indexed", f.Indexed, !is(crm.Address), "no address"},
		{"policy transition", f.Policy == crm.Transition, is(crm.Choice), "a choice"},
		{"policy set", f.Policy == crm.AddWins, is(crm.Choices), "choices"},
		{"policy counter", f.Policy == crm.Counter, is(crm.Integer, crm.Decimal), "an integer or decimal"},
	} {
		if m.set && !m.may {
			return wrong("", "%s: a field of kind %s cannot have it; it is for %s", m.name, f.Kind, m.where)
		}
	}
	switch {
	case f.Kind == crm.Link && f.Target == "":
		return wrong("", "a link needs a target: the entity that it leads to")
	case !slices.Contains([]crm.Policy{"", crm.Latest, crm.AddWins, crm.Counter, crm.Transition, crm.Review}, f.Policy):
		return wrong("", "policy: %.40q is not %s", f.Policy, forms["policy"])
	case f.Scale > crm.MaxScale:
		return wrong("", "scale: at most %d digits are kept", crm.MaxScale)
	case f.Format != "" && f.Format != crm.FormatIBAN:
		return wrong("", "format: %.40q is not %s", f.Format, forms["format"])
	case f.Max < 0 || f.Max > crm.MaxText:
		return wrong("", "max: want 1 to %d bytes", crm.MaxText)
	}
	return nil
}

func checkOptions(_ *crm.Schema, f *crm.Field) error {
	var values []string
	for _, o := range f.Options {
		switch {
		case strings.TrimSpace(o.Value) != o.Value || o.Value == "" || len(o.Value) > crm.MaxMember || strings.ContainsAny(o.Value, ";|"):
			return wrong("", "options: %.60q is no value; want 1 to %d bytes without ; and |", o.Value, crm.MaxMember)
		case slices.ContainsFunc(values, func(v string) bool { return crm.FoldText(v) == crm.FoldText(o.Value) }):
			return wrong("", "options: %.60q is there twice", o.Value)
		case o.Color != "" && !slices.Contains(crm.Colors, o.Color):
			return wrong("", "options: %.40q is no color; there are %s", o.Color, strings.Join(crm.Colors, ", "))
		}
		values = append(values, o.Value)
	}
	for _, m := range f.Moves {
		if m[0] == "" || m[1] == "" {
			return wrong("", "moves: %s%s: want two options, from and to", m[0], m[1])
		}
		for _, v := range m {
			if !slices.Contains(values, v) {
				return wrong("", "moves: %s → %s: %.60q is no option%s", m[0], m[1], v, query.Suggest(v, values))
			}
		}
	}
	return nil
}

// checkSeries keeps each series to one field: two would take each other's numbers.
func checkSeries(s *crm.Schema, f *crm.Field) error {
	if f.Series == "" {
		return nil
	}
	switch {
	case f.Kind != crm.Text:
		return wrong("", "series: numbers such as %s-LISBON-000001 are text; make it a field of kind text", f.Series)
	case !series.MatchString(f.Series):
		return wrong("", "series: want 1 to 12 capital letters and digits, the first a letter")
	case !f.Unique || !f.Immut:
		return wrong("", "series: a number names one record for good; leave unique and immutable on")
	}
	for _, e := range s.Entities {
		for _, o := range e.Fields {
			if o != f && o.Series == f.Series {
				return wrong("", "series: %s numbers %s.%s already; choose other letters", f.Series, e.Name, o.Name)
			}
		}
	}
	return nil
}

// checkUse refuses to retire what something in use needs.
func checkUse(s *crm.Schema) error {
	for _, e := range s.Entities {
		if e.Retired {
			continue
		}
		need := func(what string, fields ...string) error {
			for _, name := range fields {
				if f := e.Field(name); f != nil && f.Retired {
					return wrong(e.Name+"."+name, "it cannot be retired: it is %s of %s; change that first", what, e.Name)
				}
			}
			return nil
		}
		if err := need("in the title", e.Title...); err != nil {
			return err
		}
		if err := need("the parent", e.Parent); err != nil {
			return err
		}
		for _, x := range e.Indexes {
			if x.ID < ownIndexes {
				if err := need("in an index", x.Fields...); err != nil {
					return err
				}
			}
		}
		for _, f := range e.Shown() {
			if t := s.Entity(f.Target); t != nil && t.Retired {
				return wrong(t.Name, "it cannot be retired: %s.%s links to it; retire that first", e.Name, f.Name)
			}
		}
	}
	return nil
}
