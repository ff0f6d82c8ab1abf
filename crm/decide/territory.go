package decide

import (
	"cmp"
	"iter"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// territoryField is the field of a root entity that sets the territory of the root and all records under
// it.
const territoryField = field.Territory

// assignTerritory sets a record's root and territory from its entity and parent.
func (d *decider) assignTerritory(e *crm.Entity, r *crm.Record) error {
	switch placement := e.ID.Properties().Placement; {
	case placement.FollowsSubject():
		return d.assignSubjectTerritory(r)
	case placement.Site != 0:
		t, err := (&credentialPlacer{decider: d}).siteTerritory(r.Value(placement.Site).Str())
		d.place(r, crm.RecordID{}, cmp.Or(t, crm.HeadOffice))
		return err
	case e.Home == crm.HomeShared:
		d.place(r, crm.RecordID{}, crm.Shared)
		return nil
	case e.Home == crm.HomeHeadOffice:
		d.place(r, crm.RecordID{}, crm.HeadOffice)
		return nil
	case e.Parent == "" && e.Field(territoryField) != nil:
		return d.assignRootTerritory(e, r)
	}
	return d.assignChildTerritory(e, r)
}

// assignSubjectTerritory puts r into the territory of its subject, or else into the head office territory.
func (d *decider) assignSubjectTerritory(r *crm.Record) (err error) {
	t := crm.HeadOffice
	if ref, ok := crm.SubjectOf(r); ok {
		var subject *crm.Record
		if subject, err = d.record(ref.Entity, ref.ID); subject != nil && !subject.Deleted {
			t = subject.Territory
		}
	}
	d.place(r, crm.RecordID{}, t)
	return err
}

// placeWithDefaultTerritory sets r's root. A new record also goes to its default territory. An
// existing record keeps its territory, so a later edit or restore at another site does not move it.
func (d *decider) placeWithDefaultTerritory(r *crm.Record, root crm.RecordID) (err error) {
	t := r.Territory
	if t == 0 {
		t, err = d.defaultTerritory(r)
	}
	d.place(r, root, t)
	return err
}

// defaultTerritory returns the home territory of the author's site. A master receives inbound work and
// migrations on behalf of all sites, so these go to the home territory of the site that handles them, if it has one.
func (d *decider) defaultTerritory(r *crm.Record) (crm.TerritoryID, error) {
	if entry, err := appliedEntry(d); err != nil {
		return 0, err
	} else if entry != nil && entry.Root.IsZero() && entry.Territory != crm.Shared { // it is in the home territory of the branch that did the work
		return entry.Territory, nil
	}
	if !d.env.AtMaster {
		return d.env.Home, nil
	}
	name, isInbound, err := d.env.Business.InboundSite(&Draft{d})
	isMigration := crm.IsMigrationIntent(d.m.Intent) && !crm.IsVersionedIntent(d.m.Intent)
	if err != nil || !isInbound && !isMigration {
		return d.env.Home, err
	}
	if name == "" {
		name, err = d.ownerSite(r)
	}
	if name == "" || strings.EqualFold(name, d.env.Site) || err != nil {
		return d.env.Home, err
	}
	t, ok, err := crm.HomeOfSite(d, name)
	if !ok {
		return d.env.Home, err
	}
	return t, err
}

// ownerSite returns the site of r's owner, or "".
func (d *decider) ownerSite(r *crm.Record) (string, error) {
	users, owner := d.Schema().Entity("user"), d.Schema().EntityByID(r.Entity).Field(field.Owner)
	if users == nil || owner == nil {
		return "", nil
	}
	user, err := d.record(users.ID, r.Value(owner.ID).Link())
	if user == nil {
		return "", err
	}
	return users.Row(user).Text(field.Site), err
}

func (d *decider) assignRootTerritory(e *crm.Entity, r *crm.Record) error {
	if r.Root != r.ID {
		if err := checkNewRoot(d, e, r); err != nil {
			return err
		}
	}
	code := r.Value(e.Field(territoryField).ID).Str()
	if code == "" {
		if err := d.placeWithDefaultTerritory(r, r.ID); err != nil {
			return err
		}
		return fillTerritoryField(d, e, r)
	}
	t, ok, err := d.TerritoryByCode(code)
	if err != nil {
		return err
	}
	if !ok {
		return reject(crm.CodeNotFound, territoryField, "no territory %q", crm.Clip(code))
	}
	d.place(r, r.ID, t)
	return nil
}

// holdsTerritory reports whether f has the code of its record's territory. Such a field cannot be cleared, because a
// record is always in a territory.
func holdsTerritory(e *crm.Entity, f *crm.Field) bool {
	return f.Name == territoryField && f.Kind == crm.Text && e.Home == crm.HomeRoot && e.Parent == ""
}

// fillTerritoryField stores the code of a default territory. The value is derived, so permission checks can tell it
// from one that the author chose.
func fillTerritoryField(d *decider, e *crm.Entity, r *crm.Record) error {
	code, ok := d.territoryCodes[r.Territory]
	if !ok {
		var err error
		if code, err = crm.CodeOfTerritory(d.View, r.Territory); err != nil {
			return err
		}
		d.territoryCodes = addCached(d.territoryCodes, r.Territory, code)
	}
	if f := e.Field(territoryField); holdsTerritory(e, f) {
		d.setDerived(r, f.ID, crm.TextValue(code))
	}
	return nil
}

func (d *decider) assignChildTerritory(e *crm.Entity, r *crm.Record) error {
	f := e.Field(e.Parent)
	if f == nil || r.Value(f.ID).IsNull() {
		return d.placeWithDefaultTerritory(r, crm.RecordID{})
	}
	target := d.Schema().Entity(f.Target)
	parent, err := d.record(target.ID, r.Value(f.ID).Link())
	if err != nil {
		return err
	}
	if parent == nil || parent.Deleted {
		survivor, err := d.merges.redirectLink(r, f)
		if err != nil {
			return err
		}
		if survivor != nil {
			parent = survivor
		}
	}
	if parent == nil {
		if d.env.Rev == crm.Pending {
			d.place(r, crm.RecordID{}, d.env.Home)
			return nil
		}
		return d.rejectMissing(target, r.Value(f.ID).Link())
	}
	d.place(r, parent.Root, parent.Territory)
	return nil
}

// relocate moves a record and its descendants, in this revision, if the edit changed its parent or
// territory.
func (d *decider) relocate(e *crm.Entity, before, r *crm.Record) error {
	if e.ID.Properties().Placement.FollowsSubject() {
		return d.assignSubjectTerritory(r)
	}
	fieldName := e.Parent
	if fieldName == "" {
		fieldName = territoryField
	}
	f := e.Field(fieldName)
	if f == nil || e.Home != crm.HomeRoot || before.Value(f.ID).Equal(r.Value(f.ID)) {
		return nil
	}
	if err := d.assignTerritory(e, r); err != nil {
		return err
	}
	if r.Territory == before.Territory && r.Root == before.Root {
		return nil
	}
	if err := d.checkWritable(e, r.Territory); err != nil {
		return err
	}
	if e.Parent == "" {
		return d.moveAllUnderRoot(r)
	}
	return d.moveTree(e, r, map[crm.RecordRef]bool{})
}

// moveAllUnderRoot moves every record whose root is r to r's territory.
func (d *decider) moveAllUnderRoot(r *crm.Record) error {
	for child, err := range d.Under(r.ID) {
		if err != nil {
			return err
		}
		d.moveChild(child, r)
	}
	for _, c := range d.written {
		if c.Root == r.ID && c.Ref() != r.Ref() {
			d.moveChild(c, r)
		}
	}
	return nil
}

// moveChild gives child the root and territory of parent, and returns the updated child.
func (d *decider) moveChild(child, parent *crm.Record) *crm.Record {
	if w := d.working[child.Ref()]; w != nil {
		child = w
	}
	if child.Territory != parent.Territory || child.Root != parent.Root {
		child = d.edit(child)
		d.place(child, parent.Root, parent.Territory)
	}
	return child
}

// moveTree moves the descendants of r to r's root and territory. Parent links may form a cycle, so it
// tracks the visited records.
func (d *decider) moveTree(e *crm.Entity, r *crm.Record, visited map[crm.RecordRef]bool) error {
	visited[r.Ref()] = true
	if err := d.merges.moveMergeRecords(r); err != nil {
		return err
	}
	for _, c := range d.Schema().Entities {
		f := c.Field(c.Parent)
		if c.Parent == "" || f.Target != e.Name {
			continue
		}
		for child, err := range d.Children(crm.Child{Entity: c, Field: f}, r.ID) {
			if err != nil {
				return err
			}
			if visited[child.Ref()] {
				continue
			}
			if err := d.moveTree(c, d.moveChild(child, r), visited); err != nil {
				return err
			}
		}
	}
	return nil
}

// cascade recursively deletes the records that r owns, or restores them if deleted is false. It lists them
// with children, and skips those for which include returns false.
func (d *decider) cascade(
	e *crm.Entity, r *crm.Record, children func(crm.Child, crm.RecordID) iter.Seq2[*crm.Record, error],
	include func(*crm.Record) bool, deleted bool,
) error {
	for _, c := range d.Schema().OwnedChildren(e) {
		for child, err := range children(c, r.ID) {
			if err != nil {
				return err
			}
			if w := d.working[child.Ref()]; w != nil {
				child = w
			}
			if !include(child) {
				continue
			}
			child = d.edit(child)
			child.Deleted = deleted
			if !deleted {
				d.scheduleUniqueChecks(c.Entity, child)
				child.Entered = d.env.Rev
				d.place(child, r.Root, r.Territory)
			}
			if err := d.cascade(c.Entity, child, children, include, deleted); err != nil {
				return err
			}
		}
	}
	return nil
}
