package access

import (
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

// writes reports whether the action changes records.
func (a Action) writes() bool { return a == Create || a == Edit || a == Delete }

// asDefaultFor returns what a role's permission for * allows on e. It never allows changing settings.
func (p permission) asDefaultFor(e *crm.Entity) permission {
	if e.IsSettings() {
		p.levels[Create], p.levels[Edit], p.levels[Delete] = None, None, None
	}
	return p
}

// mayChangeSetting reports whether the access level allows changing r, a setting of entity e. Shares are ignored.
// Unless the level is All, a site setting must belong to the actor's site.
func (s *Scope) mayChangeSetting(l Level, e *crm.Entity, r Row) (bool, error) {
	if l != All && isSiteBound(e) && !e.BelongsToSite(r.Value, s.site) {
		return false, nil
	}
	return s.levelCovers(l, r)
}

// isSiteBound reports whether e's records are site settings. Users are excluded, because setting a user's site
// requires full access.
func isSiteBound(e *crm.Entity) bool { return e.Scope == crm.ScopeSite && e.Name != "user" }

// authorizeSettings refuses a mutation that changes a setting without permission. Unlike authorize, it also
// covers settings that no op names, and the site that an edit moves a setting to.
func (s *Scope) authorizeSettings(d *decide.Draft) error {
	for _, c := range d.SettingChanges() {
		a := Edit
		switch {
		case c.Before == nil:
			a = Create
		case c.Before.Deleted != c.After.Deleted:
			a = Delete
		}
		for _, r := range []*crm.Record{c.Before, c.After} {
			if r == nil || r.Merged() {
				continue
			}
			ok, err := s.May(a, r)
			if err != nil {
				return err
			}
			if !ok {
				return s.refuse(d, r, s.settingDenial(d.Schema().EntityByID(r.Entity), a))
			}
		}
	}
	return nil
}

// settingDenial returns the error for a forbidden change of a setting.
func (s *Scope) settingDenial(e *crm.Entity, a Action) *crm.Error {
	l := s.level(a, e.ID)
	what := describeDenied(e, l)
	if l == Territory && isSiteBound(e) {
		what = fmt.Sprintf("this %s, because its site must be your own site, %q", e.Name, s.site)
	}
	message := fmt.Sprintf("your role does not let you %s %s; ask an administrator to make this change at head office",
		a, what)
	return &crm.Error{Code: crm.CodeForbidden, Item: e.Name, Message: message}
}

// checkSettingAttachments refuses a change to a file that is attached to a setting, unless the author's node may
// change that setting.
func checkSettingAttachments(d *decide.Draft) error {
	if d.AtMaster() {
		return nil
	}
	for _, op := range d.Mutation().Ops {
		e := d.Schema().EntityByID(op.Entity)
		if e == nil || e.Name != attachmentEntity {
			continue
		}
		r, err := d.Record(e.ID, op.Record)
		if r != nil && err == nil {
			r, err = attachedTo(d.Schema(), rowOf(r), d.Record)
		}
		if r != nil && err == nil {
			err = d.CheckScope(r)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
