package schemadiff

import (
	"maps"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// entityDefaults returns the defaults for a new entity. Its title is its first text field, and its parent
// is its first link to an entity whose home is root. Settings replicate to every site and have no parent.
func (p *planner) entityDefaults(e *crm.Entity) Members {
	out := Members{}
	label := crm.LabelOf(e.Name)
	out.Set("label", label)
	out.Set("plural", plural(label))
	title := slices.IndexFunc(e.Fields, func(f *crm.Field) bool { return f.Kind == crm.Text })
	out.Set("title", []string{e.Fields[max(title, 0)].Name})
	if e.IsSettings() {
		out.Set("home", crm.HomeShared)
		return out
	}
	out.Set("home", crm.HomeRoot)
	for _, f := range e.Fields {
		if t := p.find(f.Target); f.Kind == crm.Link && t != nil && t.Home == crm.HomeRoot && !p.isOrDescendsFrom(t, e) {
			out.Set("parent", f.Name)
			break
		}
	}
	return out
}

// isOrDescendsFrom reports whether e is other or reaches it by following parent links.
func (p *planner) isOrDescendsFrom(e, other *crm.Entity) bool {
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
	stem, endsInY := strings.CutSuffix(label, "y")
	switch {
	case endsInY && stem != "" && !strings.ContainsAny(stem[len(stem)-1:], "aeou"):
		return stem + "ies"
	case strings.HasSuffix(label, "s") || strings.HasSuffix(label, "x") || strings.HasSuffix(label, "ch") || strings.HasSuffix(label, "sh"):
		return label + "es"
	}
	return label + "s"
}

// fieldDefaults returns the defaults for a new field.
func (p *planner) fieldDefaults(want *Field) Members {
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

// withImplied returns want plus the attributes that it implies: "moves" implies the transition policy, and
// "series" implies "unique", "immutable" and "search".
func withImplied(want Members) Members {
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
