package schemadiff

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// compare fills in the plan's changes and the ops that apply them.
func (p *planner) compare(after *crm.Schema) {
	var added []*crm.Entity
	var changed []crm.Op
	for _, e := range after.Entities {
		old := p.oldSchema.EntityByID(e.ID)
		if old == nil {
			added = append(added, e)
			p.plan.Changes = append(p.plan.Changes, changeOf(e.Name, "", Members{}, membersOf(e)))
			for _, f := range e.Fields {
				p.plan.Changes = append(p.plan.Changes, changeOf(e.Name, f.Name, Members{}, membersOf(f)))
			}
			continue
		}
		if !e.ID.IsSystem() {
			changed = append(changed, p.compareEntity(old, e)...)
		}
	}
	p.plan.Steps = orderSteps(p.oldSchema, added, changed)
}

func (p *planner) compareEntity(old, e *crm.Entity) (ops []crm.Op) {
	for _, f := range e.Fields {
		oldField := old.FieldByID(f.ID)
		if oldField != nil && sameDefinition(oldField, f) {
			continue
		}
		op := crm.MetadataOps(&crm.Entity{ID: e.ID, Name: e.Name, Fields: []*crm.Field{f}})[1]
		before := Members{}
		if oldField != nil {
			before, op = membersOf(oldField), asUpdate(op)
			p.addFieldPreconditions(old, oldField, f)
		}
		p.plan.Changes = append(p.plan.Changes, changeOf(e.Name, f.Name, before, membersOf(f)))
		ops = append(ops, op)
	}
	if before, after := membersOf(old), membersOf(e); len(diffMembers(before, after)) > 0 {
		p.addEntityPreconditions(old, e)
		p.plan.Changes = append(p.plan.Changes, changeOf(e.Name, "", before, after))
		withoutFields := *e
		withoutFields.Fields = nil
		ops = append(ops, asUpdate(crm.MetadataOps(&withoutFields)[0]))
	}
	return ops
}

// asUpdate converts an op that creates a metadata record into one that updates it.
func asUpdate(op crm.Op) crm.Op {
	op.Kind = crm.OpPatch
	op.Cells = slices.DeleteFunc(op.Cells, func(c crm.Input) bool { return c.Field != crm.MetaDefinition })
	return op
}

func (p *planner) addFieldPreconditions(e *crm.Entity, before, after *crm.Field) {
	if after.Unique && (!before.Unique || after.IgnoresCase() && !before.IgnoresCase()) {
		p.plan.Preconditions = append(p.plan.Preconditions, Precondition{e, after, e.Name + "." + before.Name + " cannot be unique"})
	}
}

func (p *planner) addEntityPreconditions(before, after *crm.Entity) {
	if before.Home != after.Home || before.Parent != after.Parent || before.Owned != after.Owned {
		const reason = "home, parent and owned can be changed only while the entity has no records"
		p.plan.Preconditions = append(p.plan.Preconditions, Precondition{before, nil, reason})
	}
}

// changeOf describes the difference between two definitions.
func changeOf(entity, field string, before, after Members) Change {
	c := Change{Entity: entity, Field: field, Action: "change"}
	diff := diffMembers(before, after)
	enabled := func(name string) bool { return string(diff[name]) == "true" }
	gainsIndex := slices.ContainsFunc([]string{"unique", "indexed", "search"}, enabled)
	c.NeedsReindex = string(diff["kind"]) == `"link"` || gainsIndex
	switch {
	case len(before) == 0:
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
		case before[name] == nil:
			c.Details = append(c.Details, name+": "+formatMember(name, raw))
		default:
			c.Details = append(c.Details, name+": "+formatMember(name, before[name])+" → "+formatMember(name, raw))
		}
	}
	return c
}

// formatMember formats a member's value for display. It falls back to the raw JSON.
func formatMember(name string, raw json.RawMessage) string {
	var text string
	var list []string
	var options []crm.Option
	var moves [][2]string
	var translations crm.Translations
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
	case name == "translations" && json.Unmarshal(raw, &translations) == nil:
		return strings.Join(slices.Sorted(maps.Keys(translations)), " ")
	case json.Unmarshal(raw, &list) == nil:
		return strings.Join(list, " ")
	}
	return string(raw)
}
