package schemadiff

import (
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// A Plan is what makes a design true.
type Plan struct {
	Changes []Change
	Demands []Demand
	Steps   [][]crm.Op // each leaves a schema and fits a Mutation, if one entity does; their ops vouch for nothing seen
}

// A Change is what happens to one entity or field, for people.
type Change struct {
	Entity string   `json:"entity"`
	Field  string   `json:"field,omitempty"` // empty: the entity itself
	Action string   `json:"action"`          // add, change, retire or restore
	What   []string `json:"what,omitempty"`  // "label: Machine → Device"
	Lists  bool     `json:"-"`               // each node lists the records that are there, if there are any

	Records int `json:"records,omitempty"` // that each node lists anew for it; for who has records to fill in
}

// A Demand is what must hold of the records for the plan to be good.
type Demand struct {
	Entity *crm.Entity // as it is
	Field  *crm.Field  // no two records may share a value of it; nil: there may be no records at all
	Why    string      // what needs it
}

// A planner holds the entities as the design leaves them.
type planner struct {
	was      *crm.Schema
	entities []*crm.Entity // of people, copies
	plan     Plan
}

// New returns the plan that makes d true where s holds. The error is a *crm.Error for
// the admin: its Item is the entity or entity.field that cannot be so.
func New(s *crm.Schema, d Design) (*Plan, error) {
	p := &planner{was: s}
	for i, e := range d.Entities {
		if slices.ContainsFunc(d.Entities[:i], func(o Entity) bool { return o.Name == e.Name }) {
			return nil, wrong(e.Name, "the design names it twice; say all in one place")
		}
	}
	for _, e := range s.Entities {
		if e.ID >= crm.FirstEntity {
			e := *e
			e.Fields = slices.Clone(e.Fields)
			p.entities = append(p.entities, &e)
		}
	}
	for i := range d.Entities {
		if err := p.entity(&d.Entities[i]); err != nil {
			return nil, err
		}
	}
	for i := range d.Entities {
		if err := p.complete(&d.Entities[i]); err != nil {
			return nil, within(d.Entities[i].Name, err)
		}
	}
	now, err := crm.NewSchema(s.Version, p.entities...)
	if err != nil {
		return nil, wrong("", "%v", err)
	}
	now = now.Open()
	if err := check(s, now); err != nil {
		return nil, err
	}
	p.compare(now)
	return &p.plan, nil
}

func (p *planner) find(name string) *crm.Entity {
	if i := slices.IndexFunc(p.entities, func(e *crm.Entity) bool { return e.Name == name }); i >= 0 {
		return p.entities[i]
	}
	return nil
}

// entity makes one entity as wanted; a new one has only its fields yet.
func (p *planner) entity(want *Entity) error {
	e := p.find(want.Name)
	if e == nil {
		if p.was.Entity(want.Name) != nil {
			return wrong(want.Name, "the name is taken by an entity of the system; choose another")
		}
		e = p.newEntity(want)
	} else if err := become(e, membersOf(e), want.Want); err != nil {
		return within(want.Name, err)
	}
	for i := range want.Fields {
		if err := p.field(e, &want.Fields[i]); err != nil {
			return within(want.Name, err)
		}
	}
	return nil
}

// complete defines a new entity, once all are there that it may lead to.
func (p *planner) complete(want *Entity) error {
	if p.was.Entity(want.Name) != nil {
		return nil
	}
	e := p.find(want.Name)
	return become(e, p.usual(e), want.Want)
}

// become gives e the definition that is wanted over another.
func become(e *crm.Entity, have, want Members) error {
	made, err := over[crm.Entity](have, want)
	if err != nil {
		return err
	}
	made.ID, made.Name, made.Fields = e.ID, e.Name, e.Fields
	*e = *made
	return nil
}

func (p *planner) newEntity(want *Entity) *crm.Entity {
	e := &crm.Entity{ID: crm.FirstOwnEntity, Name: want.Name, Home: crm.HomeRoot}
	if home, err := over[crm.Entity](Members{}, Members{"home": want.Want["home"]}); want.Want["home"] != nil && err == nil {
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
	return e
}

// field makes one field of e as wanted, new or not.
func (p *planner) field(e *crm.Entity, want *Field) error {
	i := slices.IndexFunc(e.Fields, func(f *crm.Field) bool { return f.Name == want.Name })
	var have Members
	id := crm.FirstField
	if i >= 0 {
		have, id = membersOf(e.Fields[i]), e.Fields[i].ID
	} else {
		if e.ID < crm.FirstOwnEntity {
			id = crm.FirstOwnField
		}
		for _, f := range e.Fields {
			id = max(id, f.ID+1)
		}
		have = p.usualField(want)
	}
	f, err := over[crm.Field](have, implied(want.Want))
	if err != nil {
		return within(want.Name, err)
	}
	f.ID, f.Name = id, want.Name
	var ok bool
	if f.Kind, ok = crm.ParseKind(f.KindName); !ok || f.Kind == 0 {
		return wrong(want.Name, "there is no kind %.40q; there are %s%s", f.KindName, strings.Join(Kinds(), ", "), query.Suggest(f.KindName, Kinds()))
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
	for k := crm.Text; k <= crm.Sealed; k++ {
		out = append(out, k.String())
	}
	return out
}
