package access

import (
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Level is how far a right reaches. Each covers those before it.
type Level uint8

// The levels.
const (
	None      Level = iota
	Own             // records that the user owns: see [Sight.May]
	Team            // records that people of the user's team own
	Territory       // records of the territories that the user's site holds, and shared ones
	All
)

// An Action is what somebody does with a record.
type Action uint8

// The actions.
const (
	Read Action = iota
	Create
	Edit
	Delete // and restore
	Export // into a file
	Reveal // what is sealed
	actions
)

var (
	levelNames   = []string{"none", "own", "team", "territory", "all"}
	actionNames  = []string{"read", "create", "edit", "delete", "export", "reveal"}
	actionFields = [actions]crm.FieldID{crm.RightRead, crm.RightCreate, crm.RightEdit, crm.RightDelete, crm.RightExport, crm.RightReveal}
)

// String returns the level's name in a right.
func (l Level) String() string { return levelNames[l] }

// String returns the action's name in a right.
func (a Action) String() string { return actionNames[a] }

// Unassigned is the role of users who have none.
const Unassigned = "unassigned"

// directory are the cluster's own entities that everybody sees. The others are for who has
// all rights, unless a right names them.
var directory = []crm.EntityID{crm.EntityTerritory, crm.EntitySite, crm.EntityNode, crm.EntityAttention, crm.EntityMerge}

// identity are the fields of users that rights and sign-in follow from: who could enter them could
// give himself any right, or let in a thief again, so only who has all rights can.
var identity = []string{"email", "roles", "team", "site", "active", "signed_out"}

// powers are the other entities that rights follow from.
var powers = []string{"right", "connector", "site"}

// Empowers reports whether ops change who may do what.
func Empowers(s *crm.Schema, ops []crm.Op) bool {
	return slices.ContainsFunc(ops, func(op crm.Op) bool {
		e := s.EntityByID(op.Entity)
		if e == nil || slices.Contains(powers, e.Name) {
			return e != nil
		}
		if e.Name == "user" && actionOf(&op) == Delete {
			return true
		}
		return slices.ContainsFunc(op.Cells, func(c crm.Input) bool {
			f := e.FieldByID(c.Field)
			return f != nil && (e.Name == "user" && slices.Contains(identity, f.Name) || e.ID == crm.EntityEmergency && (f.ID == crm.EmergencyApproved || f.ID == crm.EmergencyAlone))
		})
	})
}

// A grant is what some roles together may do with the records of an entity.
type grant struct {
	reach  [actions]Level
	closed [actions][]crm.FieldID // to Read, Create and Edit
	speaks *speaker               // nil: its records speak of no others
	hangs  bool                   // on rights for the records that its own are attached to
}

// A part is what one role says of an entity.
type part struct {
	reach         [actions]Level
	hidden, fixed []string
	only          []string // nil: all
}

func partOf(r *crm.Record) part {
	p := part{hidden: r.Value(crm.RightHidden).Set(), fixed: r.Value(crm.RightFixed).Set(), only: r.Value(crm.RightOnly).Set()}
	for a, f := range actionFields {
		p.reach[a] = Level(max(slices.Index(levelNames, r.Value(f).Str()), 0))
	}
	return p
}

// open reports whether the part allows everything.
func (p part) open() bool {
	return len(p.hidden)+len(p.fixed)+len(p.only) == 0 && !slices.ContainsFunc(p.reach[:], func(l Level) bool { return l != All })
}

// shuts reports whether the part keeps a field from an action.
func (p part) shuts(a Action, f *crm.Field) bool {
	return slices.Contains(p.hidden, f.Name) || len(p.only) > 0 && !slices.Contains(p.only, f.Name) || (a == Create || a == Edit) && slices.Contains(p.fixed, f.Name)
}

// roles are what a set of roles may, compiled for one schema.
type roles struct {
	names  []string
	schema *crm.Schema // as they see it
	grants map[crm.EntityID]*grant
	open   bool   // nothing is kept from them
	to     Action // see rolesKey
	since  crm.Rev
}

// rolesKey is what a schema keeps compiled roles under.
type rolesKey struct {
	names string
	to    Action // what they see of records if they are to do more than to read them
}

// rolesOf compiles roles once for a schema. Their names are sorted.
func rolesOf(s *crm.Schema, names []string, to Action) *roles {
	return s.Compiled(rolesKey{strings.Join(names, "\n"), to}, func(s *crm.Schema) any { return compile(s, names, to) }).(*roles)
}

func compile(s *crm.Schema, names []string, to Action) *roles {
	out := &roles{names: names, grants: map[crm.EntityID]*grant{}, to: to}
	rights := make([]map[string]part, len(names)) // by role and entity
	for i, name := range names {
		rights[i] = map[string]part{}
		for _, r := range s.Rights {
			if r.Value(crm.RightRole).Str() == name {
				rights[i][r.Value(crm.RightEntity).Str()] = partOf(r)
				out.since = max(out.since, r.Stamp.Rev)
			}
		}
		out.open = out.open || len(rights[i]) == 1 && rights[i][crm.EveryEntity].open()
	}
	for _, e := range s.Entities {
		if e.Secret {
			out.grants[e.ID] = &grant{}
			continue
		}
		if attached[e.Name] {
			out.grants[e.ID] = attachments(names, rights, to)
			continue
		}
		var parts []part
		for i, of := range rights {
			p, named := of[e.Name]
			switch {
			case named:
			case !e.System:
				p = of[crm.EveryEntity]
			case names[i] == Customer:
				if e.ID == crm.EntityAttention || e.ID == crm.EntityMerge {
					p.reach[Read] = Own
				}
			case slices.Contains(directory, e.ID):
				p.reach[Read] = All
				if e.ID == crm.EntityAttention { // crm lets people only close it
					p.reach[Edit] = All
				}
				if e.ID == crm.EntityNode { // a plan has the rents of all sites
					p.hidden = []string{"plan"}
				}
			}
			parts = append(parts, p)
		}
		g := together(e, parts)
		g.reach[Read], g.speaks = min(g.reach[Read], g.reach[to]), speakers[e.Name]
		out.grants[e.ID] = g
	}
	nameless := slices.Equal(names, []string{Customer}) // who works here is nothing that customers are told
	out.schema = s.Only(func(e *crm.Entity, f *crm.Field) bool {
		g := out.grants[e.ID]
		return g.reach[Read] != None && (f == nil || !slices.Contains(g.closed[Read], f.ID) && !(nameless && (f.ID == crm.FieldCreatedBy || f.ID == crm.FieldUpdatedBy)))
	})
	return out
}

// together returns what somebody may who has several roles: as much as the role that reaches
// farthest. A field is open to him if it is in one of those that reach as far as any, so
// that he never sees one in records in which no role of his shows it.
func together(e *crm.Entity, parts []part) *grant {
	g := &grant{}
	for a := range actions {
		for _, p := range parts {
			g.reach[a] = max(g.reach[a], p.reach[a])
		}
		for _, f := range e.Fields {
			own := a != Read && e.Name == "user" && slices.Contains(identity, f.Name)
			if own || !slices.ContainsFunc(parts, func(p part) bool { return p.reach[a] == g.reach[a] && !p.shuts(a, f) }) {
				g.closed[a] = append(g.closed[a], f.ID)
			}
		}
	}
	return g
}
