package decide

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// A scopeCheck keeps a branch from changing the settings of the company or of another site.
type scopeCheck struct {
	*workspace
	settingChanges []SettingChange
}

// A SettingChange is a change of a site or company setting that the mutation's ops made, directly or through a
// merge or a cascade. Derived values are not changes in this sense.
type SettingChange struct {
	Before *crm.Record // nil for a new record
	After  *crm.Record
}

// SettingChanges returns the mutation's changes of settings, other than system records and users. It is empty
// until all ops are applied. The caller must not modify the records.
func (dr *Draft) SettingChanges() []SettingChange { return dr.d.scopes.settingChanges }

// CheckScope returns the error that rejects the mutation if r is a setting that the author's node may not
// change.
func (dr *Draft) CheckScope(r *crm.Record) error {
	return dr.d.scopes.checkScope(dr.d.Schema().EntityByID(r.Entity), r)
}

// hasOwnRules reports whether the entity is exempt from scope checks because more specific rules apply. Those
// rules are in checkSystemRecordOp and in package access.
func hasOwnRules(e *crm.Entity) bool { return e.System || e.Name == "user" }

// checkScope returns a rejection if r is a setting that the author's node may not change. It ignores the actor,
// because a node can claim any actor. r is nil for a record that does not exist yet.
func (sc *scopeCheck) checkScope(e *crm.Entity, r *crm.Record) error {
	switch {
	case sc.env.AtMaster || hasOwnRules(e):
	case e.Scope == crm.ScopeCompany:
		return reject(crm.CodeForbidden, e.Name, "company settings cannot be changed at a branch: "+
			"make this change at head office, or run the command against a master")
	case e.Scope == crm.ScopeSite && r != nil && !r.Merged() && !e.BelongsToSite(r.Value, sc.env.Site):
		return reject(crm.CodeForbidden, e.Name, "this branch can change only the settings whose site is %q: "+
			"make other changes at head office, or run the command against a master", sc.env.Site)
	}
	return nil
}

// checkScopes checks every record that the ops have changed, including those that no op names. It must run
// before derive.
func (sc *scopeCheck) checkScopes() error {
	for i, after := range sc.written {
		before := sc.originals[i]
		var err error
		switch e := sc.Schema().EntityByID(after.Entity); {
		case e.IsSettings() && !hasOwnRules(e):
			err = sc.checkSettingChange(e, before, after)
		case !e.System:
			err = sc.checkForeignLinks(e, before, after)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkSettingChange checks a setting's old and new state, so that a site can neither take over another site's
// setting nor assign one to another site. A setting that only moves with its parent to another territory does not
// count as changed.
func (sc *scopeCheck) checkSettingChange(e *crm.Entity, before, after *crm.Record) error {
	sameCell := func(a, b crm.Cell) bool { return a.Field == b.Field && a.Stamp == b.Stamp && a.Value.Equal(b.Value) }
	moved := before != nil && (before.Territory != after.Territory || before.Root != after.Root)
	if moved && before.Deleted == after.Deleted && slices.EqualFunc(before.Cells, after.Cells, sameCell) {
		return nil
	}
	sc.settingChanges = append(sc.settingChanges, SettingChange{before, after})
	if err := sc.checkScope(e, before); err != nil {
		return err
	}
	return sc.checkScope(e, after)
}

// checkForeignLinks rejects a merge or an unmerge that redirects a link of a record in a territory that the
// author's site does not hold.
func (sc *scopeCheck) checkForeignLinks(e *crm.Entity, before, after *crm.Record) error {
	if before == nil || before.Deleted || sc.checkWritable(e, before.Territory) == nil {
		return nil
	}
	for _, f := range e.Fields {
		if f.Kind == crm.Link && !before.Value(f.ID).Equal(after.Value(f.ID)) {
			return reject(crm.CodeForbidden, f.Target,
				"the edit would change records in a territory that this site does not hold: "+
					"make it at head office, or run the command against a master")
		}
	}
	return nil
}
