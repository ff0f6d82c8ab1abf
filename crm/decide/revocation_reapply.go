package decide

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/revocation"
)

// reapplyRevocations decides a [revocation.Key.Request]. No rule or permission applies, so that none can prevent it.
// A revocation takes effect only if it has no record yet, and records are never deleted, so it cannot be replayed.
func reapplyRevocations(d *decider) error {
	l := revocationLog{decider: d, key: d.env.Business.RevocationKey()}
	var list []revocation.Revocation
	for i := range d.m.Ops {
		v, ok := l.key.Verify(d.m.Ops[i].Draft().Value(crm.RevocationStatement).Str())
		if !ok {
			return reject(crm.CodeForbidden, "statement", "the masters did not sign this revocation")
		}
		list = append(list, v)
	}
	// Other permissions depend on the wildcard, tombstones do not change, and a deletion frees an email address.
	stage := func(v revocation.Revocation) int {
		isEmail := v.ChangesEmail(d.Schema().EntityByID(v.Entity))
		return slices.Index([]bool{v.Object == crm.EveryEntity, v.Field != 0 && !isEmail, !isEmail, true}, true)
	}
	slices.SortStableFunc(list, func(a, b revocation.Revocation) int {
		return cmp.Or(cmp.Compare(stage(a), stage(b)), cmp.Compare(a.Rev, b.Rev))
	})
	for _, v := range list {
		if err := l.reapply(v); err != nil {
			return err
		}
	}
	if err := l.finish(); err != nil {
		return err
	}
	return d.placeCredentials()
}

func (l *revocationLog) reapply(v revocation.Revocation) error {
	if known, err := l.record(crm.EntityRevocation, v.ID()); known != nil || err != nil {
		return err
	}
	if v.Block != nil {
		return l.blockAgain(v)
	}
	r, err := l.subjectOf(v)
	if err != nil {
		return err
	}
	if r == nil || !l.appliesTo(v, r) {
		return l.save(v)
	}
	switch superseded, err := l.isSuperseded(v, r); {
	case err != nil:
		return err
	case superseded:
		return l.save(v.Allowing(l.Schema().EntityByID(r.Entity), r))
	}
	return cmp.Or(l.enforce(v, r), l.save(v))
}

// blockAgain creates or updates the record in v, unless it has changed since the restore.
func (l *revocationLog) blockAgain(v revocation.Revocation) error {
	e, draft := l.Schema().EntityByID(v.Entity), &Draft{l.decider}
	if e == nil {
		return l.save(v)
	}
	id, cells, err := l.key.OpenBlock(e, v)
	if err != nil {
		return err
	}
	switch stored, err := l.Record(e.ID, id); {
	case err != nil:
		return err
	case stored != nil && (stored.Erased() || stored.Stamp.Rev > l.forkOf(v)):
		return l.save(v.Allowing(e, stored))
	}
	if err := draft.Create(e, id); err != nil {
		return err
	}
	r, err := l.record(e.ID, id)
	if err != nil {
		return err
	}
	if r = l.edit(r); r.Deleted {
		r.Deleted, r.Entered = false, l.env.Rev
	}
	for _, c := range cells { // even an equal value gets a new stamp, so that no resent edit counts as having seen it
		l.put(r, c.Field, c.Value)
	}
	return l.save(v)
}

// forkOf returns the masters' last revision before the restore that lost v, whose timeline may have begun after the backup.
func (l *revocationLog) forkOf(v revocation.Revocation) crm.Rev {
	return cmp.Or(l.env.Lineage.EndOf(v.Timeline), l.env.Lineage.StartRev())
}

func (l *revocationLog) appliesTo(v revocation.Revocation, r *crm.Record) bool {
	return v.SignsOut() && !v.Lifted && !r.Deleted || v.Forbids(l.Schema().EntityByID(r.Entity), r)
}

// subjectOf returns the record that v narrows, or nil. If that is a missing permission, it creates one that is
// equivalent to the role's wildcard.
func (l *revocationLog) subjectOf(v revocation.Revocation) (*crm.Record, error) {
	if v.Node != 0 {
		if readmitted, err := l.record(crm.EntityNode, crm.LostNodeID(v.Node)); readmitted != nil || err != nil {
			return readmitted, err
		}
	}
	r, err := l.record(v.Entity, v.Record)
	if err != nil || r != nil && !r.Deleted || v.Role == "" || v.Field == 0 {
		return r, err
	}
	if p, err := l.permission(v.Role, v.Object); p != nil || err != nil {
		return p, err
	}
	wildcard, err := l.permission(v.Role, crm.EveryEntity)
	e := l.Schema().Entity(v.Object)
	if wildcard == nil || e == nil || e.System {
		return nil, err
	}
	return l.putShared(v.Entity, v.Record, revocation.Inherited(wildcard, e))
}

// permission returns a role's live permission for an entity as the decision has left it, or nil.
func (l *revocationLog) permission(role, entity string) (*crm.Record, error) {
	e := l.Schema().EntityByID(crm.EntityPermission)
	for p, err := range (&Draft{l.decider}).HavingNow(e, e.FieldByID(crm.PermissionRole), crm.TextValue(role)) {
		if err != nil || p.Value(crm.PermissionRole).Str() == role && p.Value(crm.PermissionEntity).Str() == entity {
			return p, err
		}
	}
	return nil, nil
}

// isSuperseded reports whether the masters know of a later decision about v's term: one in v's own timeline, or one that
// head office made after the restore. The edits of branches do not count, because they may be older ones that were resent.
func (l *revocationLog) isSuperseded(v revocation.Revocation, r *crm.Record) (bool, error) {
	if v.Node != 0 && r.ID == crm.LostNodeID(v.Node) { // whoever readmitted the node did not know of its removal
		return false, nil
	}
	lineage, fork := l.env.Lineage, l.forkOf(v)
	known, err := revocation.About(l.View, v.Record)
	if err != nil || slices.ContainsFunc(known, func(other revocation.Revocation) bool {
		followsRestore := other.Branch == 0 && other.Rev > fork && other.Rev <= lineage.EndOf(other.Timeline)
		followsV := other.Timeline == v.Timeline && other.Rev > v.Rev && !v.SignsOut()
		return other.Term == v.Term && (followsRestore || followsV)
	}) {
		return true, err
	}
	c := r.Cell(cmp.Or(v.Field, crm.FieldCreatedAt))
	if c == nil || v.SignsOut() {
		return false, nil
	}
	set := c.Stamp
	if v.Element != "" && l.Schema().EntityByID(r.Entity).FieldByID(v.Field).Kind == crm.Choices {
		i := slices.Index(c.Value.Set(), v.Element)
		if i < 0 {
			return false, nil
		}
		set = c.Elems[i]
	}
	nodes := l.Schema().EntityByID(crm.EntityNode)
	for node, err := range l.Having(nodes, nodes.FieldByID(crm.NodeNumber), crm.IntegerValue(int64(set.Node))) {
		return err == nil && set.Rev > fork && node.Value(crm.NodeRole).Str() == "master", err
	}
	return false, nil
}

// enforceUnseen applies to r the revocations that the author's node had not seen. The node resends its own.
func (l *revocationLog) enforceUnseen(isNew bool, r *crm.Record) error {
	known, err := revocation.About(l.View, r.ID)
	for _, v := range known {
		seen := v.Branch == l.m.Node || v.Timeline == l.m.Timeline && v.Rev <= l.m.KnownRev
		if v.Entity == r.Entity && !seen && (isNew || !v.SignsOut()) && l.appliesTo(v, r) {
			err = cmp.Or(err, l.enforce(v, r))
		}
	}
	return err
}

// enforce takes from r what v revoked. The values are derived, so that they do not conflict with a resent edit.
func (l *revocationLog) enforce(v revocation.Revocation, r *crm.Record) error {
	e := l.Schema().EntityByID(r.Entity)
	switch r = l.edit(r); {
	case v.Field == 0:
		return l.deleteAgain(v, r)
	case v.SignsOut():
		return l.signOutAgain(r, v.Branch == 0, v.Field == crm.UserCredentialGeneration)
	}
	f, old := e.FieldByID(v.Field), *cmp.Or(r.Cell(v.Field), &crm.Cell{})
	value, _ := v.Narrow(e, r)
	if v.ChangesEmail(e) {
		return l.changeEmailAgain(e, r, value)
	}
	l.setDerived(r, f.ID, value)
	for i, element := range value.Set() { // the stamp of a site's territory says since when the site holds it
		if j := slices.Index(old.Value.Set(), element); j >= 0 {
			r.Cell(f.ID).Elems[i] = old.Elems[j]
		}
	}
	switch {
	case v.OptOut: // no alert, because there is nothing to do
		l.optedOut = true
	case f.Name == field.Active:
		l.report(r, "deactivated")
	case e.Secret: // an integration
		l.report(r, "disabled")
	case f.Name == field.Roles && value.IsNull():
		l.report(r, fmt.Sprintf("role %s removed, which leaves no role; assign one", v.Element))
	case f.Kind == crm.Choices && v.Element != "":
		l.report(r, fmt.Sprintf("%s changed (%s)", f.Label, v.Element))
	default:
		l.report(r, f.Label+" changed")
	}
	if e.Name == "user" && f.Name == field.Site && crm.GenerationOf(r).SetAtBranch { // see outgrowsBranch
		return l.signOutAgain(r, true, true)
	}
	return nil
}

// changeEmailAgain deactivates the user if another has the new address, because the old one must not sign in.
func (l *revocationLog) changeEmailAgain(e *crm.Entity, user *crm.Record, address crm.Value) error {
	f := e.Field(field.Email)
	for other, err := range (&Draft{l.decider}).HavingNow(e, f, address) {
		if err != nil {
			return err
		}
		if other.ID != user.ID && !other.Deleted && f.EqualityKey(other.Value(f.ID)) == f.EqualityKey(address) {
			l.setDerived(user, e.Field(field.Active).ID, crm.BoolValue(false))
			l.report(user, "deactivated, because another user has their new address "+address.Str())
			return nil
		}
	}
	l.report(user, "email changed to "+address.Str())
	old := user.Value(f.ID).Str()
	l.setDerived(user, f.ID, address)
	if former, ok := crm.FormerEmailsWith(e, user, old); ok {
		l.setDerived(user, former.Field, former.Value)
	}
	return nil
}

func (l *revocationLog) deleteAgain(v revocation.Revocation, r *crm.Record) error {
	switch r.Entity {
	case crm.EntityCredential:
		r.Deleted = true
		id, _ := crm.ParseRecordID(r.Value(crm.CredentialUser).Str()) // no user has the zero ID
		user, err := l.record(l.Schema().Entity("user").ID, id)
		if user != nil {
			l.report(user, fmt.Sprintf("sign-in method removed (%s)", r.Value(crm.CredentialKind).Str()))
		}
		if err != nil || r.Value(crm.CredentialKind).Str() != "totp" {
			return err
		}
		// A hostile branch could return only this statement, and the password alone must not sign the user in.
		credentials, err := l.credentialsOf(id.String())
		for _, c := range credentials {
			if c.Value(crm.CredentialKind).Str() == "password" && !crm.IsCredentialCopy(c) {
				l.edit(c).Deleted = true
			}
		}
		return err
	case crm.EntityPermission:
		wildcard, err := l.permission(v.Role, crm.EveryEntity)
		if err != nil {
			return err
		}
		if wildcard != nil && wildcard.ID != r.ID && revocation.Restricts(r, wildcard) {
			for _, f := range revocation.LevelFields {
				l.setDerived(r, f, crm.ChoiceValue("none"))
			}
			l.report(r, "all access removed")
			return nil
		}
	}
	if e := l.Schema().EntityByID(r.Entity); e.Secret {
		for _, f := range e.Fields {
			if f.Kind == crm.Encrypted { // a tombstone keeps its values
				l.setDerived(r, f.ID, crm.Value{})
			}
		}
	}
	r.Deleted = true
	l.report(r, "deleted")
	return nil
}

// signOutAgain ends a user's sessions. A branch's revocation leaves the rest of the generation alone: the branch resends
// its edit, whose new password is valid only in the generation that the branch had seen.
func (l *revocationLog) signOutAgain(user *crm.Record, atMaster, isReset bool) error {
	g := crm.GenerationOf(user)
	l.report(user, "signed out")
	switch {
	case !atMaster:
		g.Repeated = nextGeneration(l.decider, g, revokedByUser).Latest
	case !isReset:
		g = nextGeneration(l.decider, g, revokedByAdmin)
	default:
		g = nextGeneration(l.decider, g, reset)
		credentials, err := l.credentialsOf(user.ID.String())
		if err != nil {
			return err
		}
		for _, r := range credentials {
			l.edit(r).Deleted = true
		}
		l.report(user, "all sign-in methods removed")
	}
	for _, c := range g.Cells() {
		l.setDerived(user, c.Field, c.Value)
	}
	return nil
}

func (l *revocationLog) report(r *crm.Record, what string) {
	e := l.Schema().EntityByID(r.Entity)
	name := r.ID.String() // no erasure would find a customer's name in the alert
	switch {
	case e.Name == "user":
		name = e.Row(r).Text(field.Email)
	case e.Secret && !e.Field(e.Title[0]).Unique: // its title is not a name
		name = ""
	case e.System:
		name = e.TitleOf(r)
	}
	l.enforced = append(l.enforced, strings.TrimSpace(e.Label+" "+name)+": "+what)
}

func (l *revocationLog) alert() {
	if len(l.enforced) == 0 {
		return
	}
	slices.Sort(l.enforced)
	message := "The restore brought back access that had been revoked since the backup, so it was revoked again. " +
		strings.Join(slices.Compact(l.enforced), ". ") + ". A user who can no longer sign in needs a new invitation. " +
		"Roles, teams and other access that head office gave after the backup are not restored; give them again."
	(&Draft{l.decider}).AlertAdmins(crm.CodeRevokedAgain, nil, message)
}
