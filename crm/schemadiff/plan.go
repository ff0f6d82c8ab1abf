package schemadiff

import (
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// A Plan is the migration that applies a spec.
type Plan struct {
	Schema        *crm.Schema // the entities and fields after the last step
	Changes       []Change
	Preconditions []Precondition
	// Each step is one mutation, unless a single entity is too large for one. The schema is valid after each step.
	// The ops have no BaseVersion.
	Steps [][]crm.Op
}

// A Change is a human-readable description of what happens to one entity or field.
type Change struct {
	Entity       string   `json:"entity"`
	Field        string   `json:"field,omitempty"`   // empty: the entity itself
	Action       string   `json:"action"`            // add, change, retire or restore
	Details      []string `json:"details,omitempty"` // such as "label: Machine → Device"
	NeedsReindex bool     `json:"-"`                 // every node has to index the existing records, if there are any

	Records int `json:"records,omitempty"` // number of records that each node reindexes; set by a caller that can count them
}

// A Precondition is a condition that the existing records must meet for the plan to be valid.
type Precondition struct {
	Entity *crm.Entity // the current definition
	Field  *crm.Field  // its values must be unique; if nil, the entity must have no records
	Reason string      // the change that requires it
}

// A planner holds the entities as modified by the spec.
type planner struct {
	oldSchema *crm.Schema
	entities  []*crm.Entity // copies of the non-system entities
	plan      Plan
}

// New returns the plan that applies spec to s. The error is a *crm.Error meant for the admin, whose Item
// is the invalid entity or entity.compatibleField.
func New(s *crm.Schema, spec Spec) (*Plan, error) {
	p := &planner{oldSchema: s}
	for i, e := range spec.Entities {
		if slices.ContainsFunc(spec.Entities[:i], func(o Entity) bool { return o.Name == e.Name }) {
			return nil, invalid(e.Name, "the entity appears twice in the spec; merge the two entries")
		}
	}
	for _, e := range s.Entities {
		if !e.ID.IsSystem() {
			e := *e
			e.Fields = slices.Clone(e.Fields)
			p.entities = append(p.entities, &e)
		}
	}
	for i := range spec.Entities {
		if err := p.applyEntity(&spec.Entities[i]); err != nil {
			return nil, err
		}
	}
	for i := range spec.Entities {
		if err := p.completeNewEntity(&spec.Entities[i]); err != nil {
			return nil, prefixItem(spec.Entities[i].Name, err)
		}
	}
	newSchema, err := crm.NewSchema(s.Version, p.entities...)
	if err != nil {
		return nil, invalid("", "%v", err)
	}
	newSchema = newSchema.WithSettings(s.SettingRecords()).Public()
	if err := check(s, newSchema); err != nil {
		return nil, err
	}
	p.compare(newSchema)
	p.plan.Schema = newSchema
	return &p.plan, nil
}

func (p *planner) find(name string) *crm.Entity {
	if i := slices.IndexFunc(p.entities, func(e *crm.Entity) bool { return e.Name == name }); i >= 0 {
		return p.entities[i]
	}
	return nil
}

// applyEntity applies the spec for one entity. A new entity gets only its fields here; see
// completeNewEntity.
func (p *planner) applyEntity(want *Entity) error {
	e := p.find(want.Name)
	if e == nil {
		if p.oldSchema.Entity(want.Name) != nil {
			return invalid(want.Name, "the name is used by a system entity; choose another")
		}
		e = p.newEntity(want)
	} else if err := applyMembers(e, membersOf(e), want.Want); err != nil {
		return prefixItem(want.Name, err)
	}
	for i := range want.Fields {
		if err := p.applyField(e, &want.Fields[i]); err != nil {
			return prefixItem(want.Name, err)
		}
	}
	return nil
}

// completeNewEntity finishes the definition of a new entity, once all entities that it may link to exist.
func (p *planner) completeNewEntity(want *Entity) error {
	if p.oldSchema.Entity(want.Name) != nil {
		return nil
	}
	e := p.find(want.Name)
	return applyMembers(e, p.entityDefaults(e), want.Want)
}

// applyMembers sets e's definition to the members in want, merged over those in current.
func applyMembers(e *crm.Entity, current, want Members) error {
	merged, err := merge[crm.Entity](current, want)
	if err != nil {
		return err
	}
	if e.OptionSource && (!slices.Equal(merged.Title, e.Title) || merged.Home != e.Home || merged.Parent != e.Parent) {
		return invalid("", "title, home and parent cannot be changed, because other fields refer to these records by name")
	}
	merged.ID, merged.Name, merged.Fields = e.ID, e.Name, e.Fields
	*e = *merged
	return nil
}

func (p *planner) newEntity(want *Entity) *crm.Entity {
	e := &crm.Entity{ID: crm.FirstCustomEntity, Name: want.Name, Home: crm.HomeRoot}
	if scope, err := merge[crm.Entity](Members{}, Members{"scope": want.Want["scope"]}); want.Want["scope"] != nil && err == nil && scope.IsSettings() {
		e.Scope, e.Home = scope.Scope, crm.HomeShared
	}
	if home, err := merge[crm.Entity](Members{}, Members{"home": want.Want["home"]}); want.Want["home"] != nil && err == nil {
		e.Home = home.Home
	}
	for _, o := range p.entities {
		e.ID = max(e.ID, o.ID+1)
	}
	p.entities = append(p.entities, e)
	if len(want.Fields) == 0 {
		name := Field{Name: "name", Want: Members{}}
		name.Want.Set("required", true)
		name.Want.Set("search", true)
		want.Fields = []Field{name}
	}
	if e.Scope == crm.ScopeSite && !slices.ContainsFunc(want.Fields, func(f Field) bool { return f.Name == crm.SiteField }) {
		site := Field{Name: crm.SiteField, Want: Members{}}
		site.Want.Set("indexed", true)
		want.Fields = append(slices.Clip(want.Fields), site)
	}
	return e
}

// applyField applies the spec for one field of e, creating the field if necessary.
func (p *planner) applyField(e *crm.Entity, want *Field) error {
	i := slices.IndexFunc(e.Fields, func(f *crm.Field) bool { return f.Name == want.Name })
	var current Members
	id := crm.FirstField
	if i >= 0 {
		current, id = membersOf(e.Fields[i]), e.Fields[i].ID
	} else {
		if e.ID < crm.FirstCustomEntity {
			id = crm.FirstCustomField
		}
		for _, f := range e.Fields {
			id = max(id, f.ID+1)
		}
		current = p.fieldDefaults(want)
	}
	f, err := merge[crm.Field](current, withImplied(want.Want))
	if err != nil {
		return prefixItem(want.Name, err)
	}
	if f.Source != "" && len(f.Options)+len(f.Moves) > 0 {
		return invalid(want.Name, "the options of this field are the %s records; change those instead", f.Source)
	}
	f.ID, f.Name = id, want.Name
	var ok bool
	if f.Kind, ok = crm.ParseKind(f.KindName); !ok || f.Kind == 0 {
		return invalid(want.Name, "unknown kind %.40q; use one of %s%s", f.KindName, strings.Join(Kinds(), ", "), query.Suggest(f.KindName, Kinds()))
	}
	if i >= 0 {
		e.Fields[i] = f
	} else {
		e.Fields = append(e.Fields, f)
	}
	return nil
}

// Kinds returns the names of the kinds that a field can have.
func Kinds() (out []string) {
	for k := crm.Text; k <= crm.Encrypted; k++ {
		out = append(out, k.String())
	}
	return out
}
