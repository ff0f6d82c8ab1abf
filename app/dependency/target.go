package dependency

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// A matcher reports whether a definition uses a target.
type matcher func(stored) bool

// keyMatchers caches the matchers of key fields for the records of one request, because each builds a schema.
type keyMatchers map[api.DependencyTarget]matcher

// resolve validates a target. It returns its matcher, and its record if it is one.
func resolve(rd *store.Reader, t api.DependencyTarget, cache keyMatchers) (matcher, *crm.Record, error) {
	schema := rd.Schema().Public()
	e, err := app.EntityOf(schema, t.Entity)
	if err != nil {
		return nil, nil, err
	}
	switch f := e.Field(t.Field); {
	case t.Record != "" && t.Field != "":
		return nil, nil, app.Invalid("record", "give either a field or a record")
	case t.Field != "" && f == nil:
		return nil, nil, app.UnknownField(e, t.Field)
	case t.Option != "" && (f == nil || !hasOption(f, t.Option)):
		return nil, nil, app.Invalid("option", "give a field that has the option %q", app.Truncate(t.Option))
	case e.ID.IsSystem() || f != nil && f.ID < crm.FirstField:
		return nil, nil, app.Invalid("entity", "system entities and fields cannot be retired; choose another")
	case t.Option != "" && f.Source != "":
		return settingMatcher(schema, schema.Entity(f.Source), f.Settings.Named(t.Option)), nil, nil
	case t.Record == "":
		uses, err := schemaMatcher(schema, t)
		return uses, nil, err
	}
	id, err := app.ParseID("record", t.Record)
	if err != nil {
		return nil, nil, err
	}
	_, r, err := app.AnyRecord(rd, e.Name, id)
	if err != nil {
		return nil, nil, err
	}
	uses, err := recordMatcher(schema, e, r, cache)
	return uses, r, err
}

func hasOption(f *crm.Field, value string) bool {
	return slices.ContainsFunc(f.Options, func(o crm.Option) bool { return o.Value == value })
}

// schemaMatcher matches the definitions that compile with an entity, field or option, but not without it.
func schemaMatcher(schema *crm.Schema, t api.DependencyTarget) (matcher, error) {
	var entities []*crm.Entity
	for _, e := range schema.Entities {
		if !e.ID.IsSystem() && (e.Name != t.Entity || t.Field != "") {
			entities = append(entities, without(*e, t))
		}
	}
	reduced, err := crm.NewSchema(schema.Version, entities...)
	if err != nil {
		return nil, err
	}
	return func(d stored) bool {
		return d.Compile != nil && d.Compile(reduced.Public()) != nil && d.Compile(schema) == nil
	}, nil
}

// without returns a copy of e without the target, or without its links to the target if that is an entity.
func without(e crm.Entity, t api.DependencyTarget) *crm.Entity {
	fields := e.Fields
	e.Fields, e.Indexes = nil, nil
	for _, f := range fields {
		switch isTarget := e.Name == t.Entity && f.Name == t.Field; {
		case isTarget && t.Option != "":
			f = new(*f)
			f.Options = slices.DeleteFunc(slices.Clone(f.Options), func(o crm.Option) bool { return o.Value == t.Option })
			f.Options = append(f.Options, crm.Option{}) // a field without options would allow any value
		case isTarget, t.Field == "" && f.Target == t.Entity:
			e.Title = slices.DeleteFunc(slices.Clone(e.Title), func(name string) bool { return name == f.Name })
			if e.Parent == f.Name {
				e.Parent = ""
			}
			continue
		}
		e.Fields = append(e.Fields, f)
	}
	return &e
}

// recordMatcher matches the definitions that contain the ID of r, or refer to its title or another unique value.
func recordMatcher(schema *crm.Schema, e *crm.Entity, r *crm.Record, cache keyMatchers) (_ matcher, err error) {
	matchers := []matcher{func(d stored) bool { return d.contains(r.ID.String()) }}
	for _, f := range e.Fields {
		key := r.Value(f.ID).String()
		if key == "" || !f.Unique && !slices.Equal(e.Title[:min(1, len(e.Title))], []string{f.Name}) {
			continue
		}
		field := api.DependencyTarget{Entity: e.Name, Field: f.Name}
		if cache[field] == nil {
			if cache[field], err = schemaMatcher(schema, field); err != nil {
				return nil, err
			}
		}
		readsKey := cache[field]
		isKey := func(name string) bool { return crm.FoldText(name) == crm.FoldText(key) }
		matchers = append(matchers, func(d stored) bool {
			return slices.ContainsFunc(d.Names[e.ID], isKey) || d.quotes(key) && readsKey(d) // as in queue.name == "Support"
		})
	}
	if e.OptionSource {
		matchers = append(matchers, settingMatcher(schema, e, crm.SettingOf(e, r)))
	}
	return func(d stored) bool { return slices.ContainsFunc(matchers, func(m matcher) bool { return m(d) }) }, nil
}

// contains reports whether a value of the definition's record contains text, ignoring case.
func (d stored) contains(text string) bool { return strings.Contains(d.text, crm.FoldCase(text)) }

// textOf returns the values of r with their case folded, one per line.
func textOf(r *crm.Record) string {
	var values []string
	for _, c := range r.Cells {
		if !c.Value.Kind().Opaque() {
			values = append(values, c.Value.String())
		}
	}
	return crm.FoldCase(strings.Join(values, "\n"))
}

// quotes reports whether the definition has text as a string literal, also in an expression that is stored in JSON.
func (d stored) quotes(text string) bool {
	return slices.ContainsFunc([]string{strconv.Quote(text), "'" + text + "'"}, func(literal string) bool {
		encoded, _ := json.Marshal(literal) // cannot fail for a string
		return d.contains(literal) || d.contains(string(encoded[1:len(encoded)-1]))
	})
}

// Retired returns the entities, fields and options that a schema change takes out of use.
func Retired(before, after *crm.Schema) (out []api.DependencyTarget) {
	for _, e := range after.Entities {
		old := before.EntityByID(e.ID)
		if old == nil {
			continue
		}
		if e.Retired && !old.Retired {
			out = append(out, api.DependencyTarget{Entity: e.Name})
		}
		for _, was := range old.ActiveFields() {
			f := e.FieldByID(was.ID)
			if f.Retired {
				out = append(out, api.DependencyTarget{Entity: e.Name, Field: f.Name})
				continue
			}
			for _, o := range was.Definition().Options {
				if f.CheckOption(o.Value) != nil {
					out = append(out, api.DependencyTarget{Entity: e.Name, Field: f.Name, Option: o.Value})
				}
			}
		}
	}
	return out
}
