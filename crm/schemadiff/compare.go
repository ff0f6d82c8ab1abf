package schemadiff

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// compare fills in the changes, and the ops that make them.
func (p *planner) compare(now *crm.Schema) {
	var added []*crm.Entity
	var changed []crm.Op
	for _, e := range now.Entities {
		old := p.was.EntityByID(e.ID)
		if old == nil {
			added = append(added, e)
			p.plan.Changes = append(p.plan.Changes, changeOf(e.Name, "", Members{}, membersOf(e)))
			for _, f := range e.Fields {
				p.plan.Changes = append(p.plan.Changes, changeOf(e.Name, f.Name, Members{}, membersOf(f)))
			}
			continue
		}
		if e.ID >= crm.FirstEntity {
			changed = append(changed, p.compareEntity(old, e)...)
		}
	}
	p.plan.Steps = steps(p.was, added, changed)
}

func (p *planner) compareEntity(old, e *crm.Entity) (ops []crm.Op) {
	for _, f := range e.Fields {
		op := crm.MetadataOps(&crm.Entity{ID: e.ID, Name: e.Name, Fields: []*crm.Field{f}})[1]
		was := Members{}
		if of := old.FieldByID(f.ID); of != nil {
			was, op = membersOf(of), redefine(op)
			p.demandField(old, of, f)
		}
		if now := membersOf(f); len(differ(was, now)) > 0 {
			p.plan.Changes = append(p.plan.Changes, changeOf(e.Name, f.Name, was, now))
			ops = append(ops, op)
		}
	}
	if was, now := membersOf(old), membersOf(e); len(differ(was, now)) > 0 {
		p.demandEntity(old, e)
		p.plan.Changes = append(p.plan.Changes, changeOf(e.Name, "", was, now))
		bare := *e
		bare.Fields = nil
		ops = append(ops, redefine(crm.MetadataOps(&bare)[0]))
	}
	return ops
}

// redefine makes of the op that creates a metadata record the one that changes it.
func redefine(op crm.Op) crm.Op {
	op.Kind = crm.OpPatch
	op.Cells = slices.DeleteFunc(op.Cells, func(c crm.Input) bool { return c.Field != crm.MetaDefinition })
	return op
}

func (p *planner) demandField(e *crm.Entity, was, now *crm.Field) {
	if now.Unique && !was.Unique {
		p.plan.Demands = append(p.plan.Demands, Demand{e, was, e.Name + "." + was.Name + " cannot be unique"})
	}
}

func (p *planner) demandEntity(was, now *crm.Entity) {
	if was.Home != now.Home || was.Parent != now.Parent || was.Owned != now.Owned {
		p.plan.Demands = append(p.plan.Demands, Demand{was, nil, "where records live (home, parent, owned) is settled before the first one"})
	}
}

// changeOf tells the difference of two definitions.
func changeOf(entity, field string, was, now Members) Change {
	c := Change{Entity: entity, Field: field, Action: "change"}
	diff := differ(was, now)
	c.Lists = string(diff["kind"]) == `"link"` || slices.ContainsFunc([]string{"unique", "indexed", "search"}, func(name string) bool { return string(diff[name]) == "true" })
	switch {
	case len(was) == 0:
		c.Action = "add"
	case string(diff["retired"]) == "true":
		c.Action = "retire"
	case diff["retired"] != nil:
		c.Action = "restore"
	}
	delete(diff, "retired")
	for _, name := range slices.Concat(EntityMembers, FieldMembers) {
		raw, ok := diff[name]
		delete(diff, name) // some names are in both lists
		switch {
		case !ok:
		case was[name] == nil:
			c.What = append(c.What, name+": "+words(name, raw))
		default:
			c.What = append(c.What, name+": "+words(name, was[name])+" → "+words(name, raw))
		}
	}
	return c
}

// words writes a member as people say it, and as it is where that would take long.
func words(name string, raw json.RawMessage) string {
	var text string
	var list []string
	var options []crm.Option
	var moves [][2]string
	var other crm.Translations
	switch {
	case string(raw) == "null":
		return "none"
	case json.Unmarshal(raw, &text) == nil:
		return text
	case name == "options" && json.Unmarshal(raw, &options) == nil:
		for _, o := range options {
			list = append(list, o.Value)
		}
		return strings.Join(list, " | ")
	case name == "moves" && json.Unmarshal(raw, &moves) == nil:
		for _, m := range moves {
			list = append(list, m[0]+":"+m[1])
		}
		return strings.Join(list, " ")
	case name == "translations" && json.Unmarshal(raw, &other) == nil:
		return strings.Join(slices.Sorted(maps.Keys(other)), " ")
	case json.Unmarshal(raw, &list) == nil:
		return strings.Join(list, " ")
	}
	return string(raw)
}
