package access

import (
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Sight is what one actor sees and may do. It belongs to one goroutine, and lives as long as
// the View that it was made of.
type Sight struct {
	*roles
	view    crm.View
	actor   string
	user    crm.RecordID // of the actor; zero if he is no user
	team    string
	*person // if he is a customer
	site    string
	since   crm.Rev // when what it follows from was changed last

	// Spans reports whether the View has no records but of territories that the actor's site
	// [Sight.Holds], as in a branch it mostly has; nil: it may have others.
	Spans func() bool

	holds   []crm.TerritoryID         // nil: not looked up yet
	owners  map[crm.RecordID]standing // of users
	parents map[crm.RecordID]standing // of the owners of records that others belong to
	shares  map[crm.RecordID]bool     // records shared with him, and whether he may edit them; nil: not looked up yet
	makers  map[string]standing       // of actors
}

// A standing is how near somebody is to the actor.
type standing uint8

const (
	stranger standing = iota
	mate              // of the same team
	self
)

// Asks reports whether the actor's rights are asked for: he is a customer, a connector, or
// somebody with an e-mail address.
func Asks(actor string) bool {
	return strings.Contains(actor, "@") || IsCustomer(actor) || IsConnector(actor)
}

// Of returns what the actor sees and may do where v is what there is; nil if nothing is kept
// from him. That is so of who has a role with all rights, and of an actor that is no e-mail
// address and no connector: the operator of a node, who may what the node may.
//
// It knows no time, and so no emergencies.
func Of(v crm.View, actor string) (*Sight, error) { return OfWho(v, actor, Read, nil) }

// At returns what the actor sees and may do at that time, also in an emergency.
func At(v crm.View, actor string, now time.Time) (*Sight, error) {
	emergency, err := EmergencyOf(v, actor, now)
	if err != nil {
		return nil, err
	}
	return OfWho(v, actor, Read, emergency)
}

// OfWho returns what the actor sees if it is to be what he may also do the action with. In an
// emergency, which is nil without one, he has its role too.
func OfWho(v crm.View, actor string, to Action, emergency *crm.Record) (*Sight, error) {
	s, err := sightOf(v, actor, to, emergency)
	if s == nil || err != nil || s.open {
		return nil, err
	}
	return s, nil
}

// sightOf is OfWho for who has all rights, too.
func sightOf(v crm.View, actor string, to Action, emergency *crm.Record) (*Sight, error) {
	schema := v.Schema()
	if len(schema.Rights) == 0 && !IsCustomer(actor) && !IsConnector(actor) || !Asks(actor) {
		return nil, nil
	}
	s := &Sight{view: v, actor: actor}
	names, err := s.know(schema.Entity("user"))
	if err != nil {
		return nil, err
	}
	if emergency != nil && len(names) > 0 {
		names = slices.Compact(slices.Sorted(slices.Values(append(slices.Clone(names), emergency.Value(crm.EmergencyRole).Str()))))
		s.since = max(s.since, emergency.Stamp.Rev)
	}
	s.roles = rolesOf(schema, names, to)
	s.since = max(s.since, s.roles.since)
	return s, nil
}

// know looks the actor up among the users and returns his roles.
func (s *Sight) know(e *crm.Entity) ([]string, error) {
	if IsCustomer(s.actor) {
		return s.knowCustomer()
	}
	if IsConnector(s.actor) {
		return s.knowConnector()
	}
	if !knowsUsers(e) {
		return []string{Unassigned}, nil
	}
	user, err := s.userOf(e, s.actor)
	if user == nil || err != nil {
		return nil, err // his token has outlived him
	}
	value := func(name string) crm.Value {
		if f := e.Field(name); f != nil {
			return user.Value(f.ID)
		}
		return crm.Value{}
	}
	s.user, s.team, s.site, s.since = user.ID, value("team").Str(), value("site").Str(), user.Stamp.Rev
	names := value("roles").Set()
	switch active := value("active"); {
	case !active.IsNull() && !active.Bool():
		return nil, nil
	case len(names) == 0:
		return []string{Unassigned}, nil
	}
	return names, nil
}

// knowsUsers reports whether the records of e, the entity "user", can be told by e-mail address.
func knowsUsers(e *crm.Entity) bool {
	return e != nil && e.Field("email") != nil && e.Field("email").Unique
}

// userOf returns the user with the e-mail address, nil if there is none.
func (s *Sight) userOf(e *crm.Entity, address string) (*crm.Record, error) {
	if !knowsUsers(e) {
		return nil, nil
	}
	id, ok, err := s.view.Lookup(e, e.Field("email"), crm.EmailValue(address))
	if !ok || err != nil {
		return nil, err
	}
	return s.view.Record(e.ID, id)
}

// Schema returns what the actor sees of the schema.
func (s *Sight) Schema() *crm.Schema { return s.schema }

// Whole reports whether the actor sees every record of the entity.
func (s *Sight) Whole(e crm.EntityID) bool {
	g := s.grants[e]
	switch {
	case g == nil || g.speaks != nil || g.hangs:
		return false
	case g.reach[Read] == Territory:
		return s.Spans != nil && s.Spans()
	}
	return g.reach[Read] == All
}

// A Row is a record as far as rights ask for it.
type Row struct {
	Entity    crm.EntityID
	ID        crm.RecordID
	Territory crm.TerritoryID
	Value     func(crm.FieldID) crm.Value
}

func rowOf(r *crm.Record) Row { return Row{r.Entity, r.ID, r.Territory, r.Value} }

// Sees reports whether the actor sees the record, and all that it speaks of.
func (s *Sight) Sees(r Row) (bool, error) {
	ok, err := s.may(Read, r)
	if !ok || err != nil {
		return false, err
	}
	return s.seesSubject(r)
}

// Show returns the record without what the actor does not see of it, nil if that is all. It
// may change r.
func (s *Sight) Show(r *crm.Record) (*crm.Record, error) {
	ok, err := s.Sees(rowOf(r))
	if !ok || err != nil {
		return nil, err
	}
	return s.Cut(r), nil
}

// Follows reports whether what the actor sees follows from the record: a right, a user, his site, an
// emergency of his, or a share with him or his team.
func (s *Sight) Follows(r *crm.Record) bool {
	e := s.view.Schema().EntityByID(r.Entity)
	value := func(name string) crm.Value {
		if f := e.Field(name); f != nil {
			return r.Value(f.ID)
		}
		return crm.Value{}
	}
	switch {
	case e == nil:
		return false
	case e.ID == crm.EntitySite:
		return value("name").Str() == s.site
	case e.ID == crm.EntityEmergency:
		return crm.FoldText(value("user").Str()) == crm.FoldText(s.actor)
	case e.Name == "share":
		return value("user").Link() == s.user || s.team != "" && crm.FoldText(value("team").Str()) == crm.FoldText(s.team)
	}
	return e.ID == crm.EntityRight || e.Name == "user"
}

// Hinges reports whether who sees the records of an entity may follow from a record of another one.
func (s *Sight) Hinges(e, on crm.EntityID) bool {
	schema := s.view.Schema()
	of := schema.EntityByID(on)
	if s.grants[e].speaks != nil || s.grants[e].hangs || of == nil || on == crm.EntityRight || on == crm.EntitySite || on == crm.EntityTerritory || of.Name == "user" || of.Name == "share" {
		return true
	}
	def := schema.EntityByID(e)
	for range maxParents {
		f := def.Field(def.Parent)
		if f == nil {
			return false
		}
		if def = schema.Entity(f.Target); def.ID == on {
			return true
		}
	}
	return true
}

// Cut takes the values that the actor does not see out of a record that he sees, or of what
// was replaced in it.
func (s *Sight) Cut(r *crm.Record) *crm.Record {
	e := s.schema.EntityByID(r.Entity)
	if e != s.view.Schema().EntityByID(r.Entity) {
		r.Cells = slices.DeleteFunc(r.Cells, func(c crm.Cell) bool { return e.FieldByID(c.Field) == nil })
	}
	return r
}

// May reports whether the actor may do the action with the record. A record is its owner's;
// one without an owner is that of whom the record belongs to that it is a part of, as a line
// to its order, or else of who has made it.
func (s *Sight) May(a Action, r *crm.Record) (bool, error) { return s.may(a, rowOf(r)) }

func (s *Sight) may(a Action, r Row) (bool, error) {
	g := s.grants[r.Entity]
	if g == nil {
		return false, nil
	}
	l := s.reach(a, r.Entity)
	if g.hangs && l != None {
		return s.mayAttached(a, r)
	}
	ok, err := s.within(l, r)
	if ok || err != nil || l == None {
		return ok, err
	}
	return s.shared(a, r)
}

// reach returns how far the actor's right for the action reaches.
func (s *Sight) reach(a Action, e crm.EntityID) Level {
	return min(s.grants[e].reach[a], s.grants[e].reach[Read])
}

// within reports whether a right of the level reaches the record.
func (s *Sight) within(l Level, r Row) (bool, error) {
	switch l {
	case None:
		return false, nil
	case All:
		return true, nil
	case Territory:
		if held, err := s.Holds(r.Territory); held || err != nil {
			return held, err
		}
	}
	if r.ID == s.user {
		return true, nil
	}
	who, err := s.standingOf(r, 0)
	return who == self || who == mate && l >= Team, err
}

// Holds reports whether the actor's site holds the territory; all hold the shared one.
func (s *Sight) Holds(t crm.TerritoryID) (bool, error) {
	held, err := s.held()
	return slices.Contains(held, t), err
}

// held returns the territories that the actor's site holds.
func (s *Sight) held() ([]crm.TerritoryID, error) {
	if s.holds != nil {
		return s.holds, nil
	}
	held := []crm.TerritoryID{crm.Shared}
	e := s.view.Schema().EntityByID(crm.EntitySite)
	id, ok, err := s.view.Lookup(e, e.FieldByID(crm.SiteName), crm.TextValue(s.site))
	if ok && err == nil {
		var site *crm.Record
		if site, err = s.view.Record(e.ID, id); err == nil && site != nil {
			for _, code := range site.Value(crm.SiteTerritories).Set() {
				t, ok, terr := s.view.TerritoryByCode(code)
				if terr != nil {
					return nil, terr
				}
				if ok {
					held = append(held, t)
				}
			}
		}
	}
	if err == nil {
		s.holds = held
	}
	return held, err
}

// maxParents bounds how far an owner is looked for.
const maxParents = 8

// standingOf returns how near the record's owner is to the actor.
func (s *Sight) standingOf(r Row, depth int) (standing, error) {
	e := s.view.Schema().EntityByID(r.Entity)
	if e == nil {
		return stranger, nil
	}
	if s.person != nil {
		if isDraft(e, r) {
			return s.maker(r.Value(crm.FieldCreatedBy).Str())
		}
		if who, known := s.person.of(e, r); known {
			return who, nil
		}
	} else if f := e.Field("owner"); f != nil && f.Target == "user" {
		if id := r.Value(f.ID).Link(); !id.IsZero() {
			return s.owner(id)
		}
	}
	if f := e.Field(e.Parent); f != nil && depth < maxParents {
		if id := r.Value(f.ID).Link(); !id.IsZero() {
			who, known, err := s.parent(f, id, depth)
			if known || err != nil {
				return who, err
			}
		}
	}
	return s.maker(r.Value(crm.FieldCreatedBy).Str())
}

// parent returns the standing of who owns the record that a link to a parent leads to; known
// is false if that is not here.
func (s *Sight) parent(f *crm.Field, id crm.RecordID, depth int) (who standing, known bool, err error) {
	if who, known = s.parents[id]; known {
		return who, true, nil
	}
	r, err := s.view.Record(s.view.Schema().Entity(f.Target).ID, id)
	if r == nil || err != nil {
		return stranger, false, err
	}
	who, err = s.standingOf(rowOf(r), depth+1)
	if s.parents == nil {
		s.parents = map[crm.RecordID]standing{}
	}
	s.parents[id] = who
	return who, true, err
}

// owner returns the standing of a user.
func (s *Sight) owner(id crm.RecordID) (standing, error) {
	if id == s.user {
		return self, nil
	}
	who, known := s.owners[id]
	if known || s.team == "" {
		return who, nil
	}
	e := s.view.Schema().Entity("user")
	r, err := s.view.Record(e.ID, id)
	if err != nil {
		return stranger, err
	}
	if r != nil && crm.FoldText(r.Value(e.Field("team").ID).Str()) == crm.FoldText(s.team) {
		who = mate
	}
	if s.owners == nil {
		s.owners = map[crm.RecordID]standing{}
	}
	s.owners[id] = who
	return who, nil
}

// maker returns the standing of who has made a record that nobody owns.
func (s *Sight) maker(actor string) (standing, error) {
	if crm.FoldText(actor) == crm.FoldText(s.actor) {
		return self, nil
	}
	who, known := s.makers[actor]
	if known || s.team == "" || !strings.Contains(actor, "@") {
		return who, nil
	}
	user, err := s.userOf(s.view.Schema().Entity("user"), actor)
	if user != nil && err == nil {
		who, err = s.owner(user.ID)
	}
	if s.makers == nil {
		s.makers = map[string]standing{}
	}
	s.makers[actor] = who
	return who, err
}
