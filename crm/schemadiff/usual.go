package schemadiff

import (
	"maps"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// usual is what a new entity is like where its design says nothing: it is called by its
// first text, and lives with what its first link to a customer's record leads to.
func (p *planner) usual(e *crm.Entity) Members {
	out := Members{}
	label := crm.LabelOf(e.Name)
	out.Set("label", label)
	out.Set("plural", plural(label))
	out.Set("home", crm.HomeRoot)
	title := slices.IndexFunc(e.Fields, func(f *crm.Field) bool { return f.Kind == crm.Text })
	out.Set("title", []string{e.Fields[max(title, 0)].Name})
	for _, f := range e.Fields {
		if t := p.find(f.Target); f.Kind == crm.Link && t != nil && t.Home == crm.HomeRoot && !p.leads(t, e) {
			out.Set("parent", f.Name)
			break
		}
	}
	return out
}

// leads reports whether the parents of e lead to the other.
func (p *planner) leads(e, other *crm.Entity) bool {
	for range p.entities {
		if e == nil || e == other {
			break
		}
		i := slices.IndexFunc(e.Fields, func(f *crm.Field) bool { return f.Name == e.Parent })
		if i < 0 {
			return false
		}
		e = p.find(e.Fields[i].Target)
	}
	return e == other
}

func plural(label string) string {
	stem, y := strings.CutSuffix(label, "y")
	switch {
	case y && stem != "" && !strings.ContainsAny(stem[len(stem)-1:], "aeou"):
		return stem + "ies"
	case strings.HasSuffix(label, "s") || strings.HasSuffix(label, "x") || strings.HasSuffix(label, "ch") || strings.HasSuffix(label, "sh"):
		return label + "es"
	}
	return label + "s"
}

// usualField is what a new field is like where its design says nothing.
func (p *planner) usualField(want *Field) Members {
	out := Members{}
	out.Set("label", crm.LabelOf(want.Name))
	kind := crm.Text
	switch {
	case want.Want["target"] != nil:
		kind = crm.Link
	case want.Want["options"] != nil:
		kind = crm.Choice
	}
	out.Set("kind", kind.String())
	if string(want.Want["kind"]) == `"link"` && p.find(want.Name) != nil {
		out.Set("target", want.Name)
	}
	if want.Want["options"] != nil {
		out.Set("indexed", true)
	}
	return out
}

// implied adds what follows from other members: who gives moves wants them kept, and a
// number of a series is the record's own.
func implied(want Members) Members {
	out := Members{}
	if raw := string(want["moves"]); raw != "" && raw != "null" && raw != "[]" {
		out.Set("policy", crm.Transition)
	}
	if raw := string(want["series"]); raw != "" && raw != "null" && raw != `""` {
		for _, name := range []string{"unique", "immutable", "search"} {
			out.Set(name, true)
		}
	}
	maps.Copy(out, want)
	return out
}
