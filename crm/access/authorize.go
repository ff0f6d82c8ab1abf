package access

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// MayDisclose reports whether an error shown to the edit's author may identify r, a record that blocks the
// edit. That is allowed only if the author can read r.
func MayDisclose(d *decide.Draft, r *crm.Record) (bool, error) {
	s, err := At(d.Before(), d.Mutation().Actor, d.Mutation().Node, d.Now().Time())
	if s == nil || err != nil {
		return err == nil, err
	}
	return s.CanRead(rowOf(r))
}

// Authorize refuses an edit that its author is not permitted to make. Derived changes, such as an order's
// total, need no permission. If the branch allowed the edit under older permissions, it stands after a transfer
// (see formerScope), and is parked otherwise.
func Authorize(d *decide.Draft) error {
	checks := []func(*decide.Draft) error{
		checkPermissions, checkLeases, checkFileSettings, checkSiteRemoval,
		checkSignInSites, checkServiceAccounts, checkBreakGlass, checkDelegatedRoles, checkBranchLimits,
	}
	for _, check := range checks {
		if err := check(d); err != nil {
			return err
		}
	}
	if err := checkSettingAttachments(d); err != nil {
		return err
	}
	if err := checkBranchReferences(d); err != nil {
		return err
	}
	m := d.Mutation()
	s, err := At(d.Before(), m.Actor, m.Node, d.Now().Time())
	if s != nil && err == nil {
		s.draft = d
		err = s.authorizeMutation(d)
	}
	if err != nil {
		return err
	}
	return cmp.Or(checkUnsentMessages(d), checkTranslations(d, s), reportSiteChanges(d, s != nil))
}

// authorizeMutation refuses what the actor's roles do not allow.
func (s *Scope) authorizeMutation(d *decide.Draft) error {
	m := d.Mutation()
	if m.Intent == crm.IntentLoad { // an actor with full access has no Scope
		return d.Refuse(&crm.Error{Code: crm.CodeForbidden, Item: "archive",
			Message: "only an administrator can import a complete archive, and only at head office"})
	}
	if err := s.authorizeLinks(d); err != nil {
		return err
	}
	for i := range m.Ops {
		if err := s.authorize(d, &m.Ops[i]); err != nil {
			return err
		}
	}
	return cmp.Or(managerScope{s}.authorizeManager(d), s.authorizeSettings(d))
}

// PrecheckOps checks the actor's permissions as far as possible before the ops are evaluated. It runs
// first because other errors could leak values that the actor cannot read.
func (s *Scope) PrecheckOps(ops []crm.Op) error {
	for i := range ops {
		if _, denied, err := s.checkOp(&ops[i], ops, nil); denied != nil || err != nil {
			return cmp.Or(err, error(denied))
		}
	}
	return nil
}

// authorize returns an error if the actor may not perform op. It runs after all ops are applied.
func (s *Scope) authorize(d *decide.Draft, op *crm.Op) error {
	r, denied, err := s.checkOp(op, d.Mutation().Ops, d.Record)
	if denied == nil && err == nil && !op.MergeSurvivorID().IsZero() {
		r, denied, err = s.checkMergedFields(d, op)
	}
	if denied == nil && err == nil {
		r, denied, err = s.checkPlacement(d, op)
	}
	if denied == nil || err != nil || s.isLateEditOfErasedFile(d, op, r) {
		return err
	}
	return s.refuse(d, r, denied)
}

// isLateEditOfErasedFile reports whether a branch has created or changed a file that is erased now. Such a file names no
// record to inherit permissions from. The op's values were dropped, whereas parking it would keep them and the content.
func (s *Scope) isLateEditOfErasedFile(d *decide.Draft, op *crm.Op, r *crm.Record) bool {
	isFile := s.view.Schema().EntityByID(op.Entity).Name == attachmentEntity
	return isFile && !d.Optimistic() && !d.AtMaster() && r.Erased() && actionOf(op) == Edit
}

// checkOp checks whether the actor may perform op, which is one of ops. If not, it returns the record that
// caused the denial and the error to show; otherwise denied is nil. newRecord looks up the records that the
// edit creates. If newRecord is nil, their owner and territory are not checked.
func (s *Scope) checkOp(
	op *crm.Op, ops []crm.Op, newRecord func(crm.EntityID, crm.RecordID) (*crm.Record, error),
) (r *crm.Record, denied *crm.Error, err error) {
	if r, err = s.targetRecord(op); err != nil || s.changesOwnProfile(op, r) {
		return nil, nil, err
	}
	if ok, err := (managerScope{s}).isManagerOp(op, r); ok || err != nil { // see authorizeManager
		return nil, nil, err
	}
	if op.Entity == crm.EntityWorkflowRequest && op.Kind == crm.OpCreate && r == nil { // authorized when it is processed
		return nil, nil, nil
	}
	var ok bool
	a, e := actionOf(op), s.view.Schema().EntityByID(op.Entity)
	switch {
	case r != nil:
		if ok, err = s.May(a, r); !ok && err == nil {
			ok, err = mayOptOutMerged(s, e, op, r)
		}
		if !ok && err == nil {
			ok, err = s.mayMergeAsEditor(e, op, r)
		}
		if ws := (workScope{s}); !ok && err == nil && a == Edit && ws.claims(ops, op.Ref()) {
			if denied, err = ws.checkClaim(e, r); denied != nil {
				return r, denied, nil
			}
			ok = true
		}
	case newRecord == nil:
		a, r = Create, op.Draft()
		ok = s.level(Create, op.Entity) != None
	default:
		a = Create // created by this op or an earlier one
		if r, err = newRecord(op.Entity, op.Record); r == nil || err != nil {
			return nil, nil, err
		}
		ok, err = s.May(a, r)
	}
	if err != nil {
		return nil, nil, err
	}
	if !ok {
		if ok, err = addsPersonalAccount(s.view, op, ops, newRecord != nil); ok || err != nil {
			return nil, nil, err
		}
		return r, s.denialError(e, r, a), nil
	}
	if e.ID == crm.EntityReview {
		denied, err := s.checkResolution(r, op, ops)
		return r, denied, err
	}
	if e.Name == "share" && (a == Create || op.Kind == crm.OpRestore) {
		if denied := s.checkShare(e, r); denied != nil {
			return r, denied, nil
		}
	}
	for _, c := range op.Cells {
		if slices.Contains(s.grants[e.ID].denied[a], c.Field) && (a != Edit || !(workScope{s}).restatesOwner(r, c)) {
			const message = "your role does not let you set this field; ask an administrator"
			return r, &crm.Error{Code: crm.CodeForbidden, Item: e.FieldByID(c.Field).Name, Message: message}, nil
		}
	}
	survivorID := op.MergeSurvivorID()
	if survivorID.IsZero() {
		return nil, nil, nil
	}
	if e.Name == "user" { // the survivor would gain the other user's roles
		return r, &crm.Error{Code: crm.CodeForbidden, Item: e.Name, Message: "your role does not let you merge users; ask an administrator"}, nil
	}
	return s.checkOp(&crm.Op{Kind: crm.OpPatch, Entity: op.Entity, Record: survivorID}, ops, newRecord)
}

// mayMergeAsEditor lets an actor who may delete their own records merge those that they may edit. They could get the same
// result by making themselves the owner first.
func (s *Scope) mayMergeAsEditor(e *crm.Entity, op *crm.Op, r *crm.Record) (bool, error) {
	owner := e.Field(field.Owner)
	if op.MergeSurvivorID().IsZero() || owner == nil || s.level(Delete, e.ID) == None || slices.Contains(s.grants[e.ID].denied[Edit], owner.ID) {
		return false, nil
	}
	return s.May(Edit, r)
}

// checkMergedFields refuses a merge that changes a field of the survivor that the actor may not edit.
func (s *Scope) checkMergedFields(d *decide.Draft, op *crm.Op) (*crm.Record, *crm.Error, error) {
	before, err := s.targetRecord(&crm.Op{Entity: op.Entity, Record: op.MergeSurvivorID()})
	if before == nil || err != nil {
		return nil, nil, err
	}
	after, err := d.Record(op.Entity, before.ID)
	if after == nil || err != nil {
		return nil, nil, err
	}
	e := s.view.Schema().EntityByID(op.Entity)
	for _, f := range s.grants[e.ID].denied[Edit] {
		c := after.Cell(f)
		if c == nil || c.Stamp.Derived() || c.Value.Equal(before.Value(f)) {
			continue
		}
		const message = "the other record has a value that your role does not let you set; " +
			"ask an administrator to merge them"
		denied := &crm.Error{Code: crm.CodeForbidden, Item: e.Name, Message: message}
		if visibleField := s.schema.EntityByID(e.ID).FieldByID(f); visibleField != nil {
			denied.Item = visibleField.Name
		}
		return after, denied, nil
	}
	return nil, nil, nil
}

// changesOwnProfile reports whether op changes only the actor's own credentials, sign-out time or signature, which
// needs no permission. r is nil for a new record.
func (s *Scope) changesOwnProfile(op *crm.Op, r *crm.Record) bool {
	switch {
	case s.user.IsZero():
		return false
	case op.Entity == crm.EntityCredential && r == nil:
		r = op.Draft()
		fallthrough
	case op.Entity == crm.EntityCredential:
		return r.Value(crm.CredentialUser).Str() == s.user.String()
	case r == nil || !s.isActor(r.Ref()) || op.Kind != crm.OpPatch:
		return false
	}
	e := s.view.Schema().EntityByID(op.Entity)
	return !slices.ContainsFunc(op.Cells, func(c crm.Input) bool {
		f := e.FieldByID(c.Field)
		return f == nil || f.Name != field.SignedOut && f.Name != field.Signature
	})
}

func actionOf(op *crm.Op) Action {
	if op.Kind == crm.OpDelete || op.Kind == crm.OpRestore || !op.MergeSurvivorID().IsZero() {
		return Delete
	}
	return Edit
}

// targetRecord returns the op's record as it was before the mutation, or nil if it did not exist. For a merged
// record it returns the survivor.
func (s *Scope) targetRecord(op *crm.Op) (*crm.Record, error) {
	r, err := s.view.Record(op.Entity, op.Record)
	if err != nil || r != nil && !r.Deleted {
		return r, err
	}
	if op.Kind == crm.OpCreate && r.ImportUndone() {
		return nil, nil
	}
	if survivor, err := crm.Survivor(s.view.Record, op.Entity, op.Record); survivor != nil || err != nil {
		return survivor, err
	}
	return r, nil
}

// denialError returns the error for a forbidden action. If the actor cannot read the record, the error is
// the same as for a missing record, so that it does not disclose that the record exists.
func (s *Scope) denialError(e *crm.Entity, r *crm.Record, a Action) *crm.Error {
	if canRead, err := s.May(Read, r); a != Create && (err != nil || !canRead) {
		return &crm.Error{Code: crm.CodeNotFound, Item: e.Name, Message: "no record " + r.ID.String()}
	}
	if e.IsSettings() && !e.System {
		return s.settingDenial(e, a)
	}
	what := describeDenied(e, s.grants[e.ID].levels[a])
	message := fmt.Sprintf("your role does not let you %s %s; ask an administrator", a, what)
	return &crm.Error{Code: crm.CodeForbidden, Item: e.Name, Message: message}
}

// describeDenied names the denied records for an error message, given the actor's access level.
func describeDenied(e *crm.Entity, l Level) string {
	if l == None {
		return "records of " + e.Name
	}
	return fmt.Sprintf("this %s, which is outside your access level %q", e.Name, l)
}

// refuse rejects the mutation, or parks it if its branch may have accepted it under older permissions. It returns nil
// if a transfer excuses the denial.
func (s *Scope) refuse(d *decide.Draft, r *crm.Record, denied *crm.Error) error {
	if ok, err := (formerScope{s}).excuses(r); ok || err != nil {
		return err
	}
	if d.Optimistic() || d.AtMaster() {
		return d.Refuse(denied)
	}
	if err := d.RequireSubject(r); err != nil { // no role has access to a missing record, so the author has lost none
		return err
	}
	if !s.user.IsZero() && !s.activeUser {
		denied = &crm.Error{Code: crm.CodeForbidden, Item: denied.Item, Message: "the user who made this change has been deactivated"}
	}
	return d.Violation(&crm.Rule{Name: decide.PermissionsRule, Version: max(s.changedRev, r.Stamp.Rev)}, r, denied)
}

// checkPermissions validates the permissions that the mutation writes. Each must be unique per role and
// entity, and name an existing entity and fields.
func checkPermissions(d *decide.Draft) error {
	for _, after := range d.Changes() {
		if after.Entity != crm.EntityPermission || after.Deleted {
			continue
		}
		role, name := after.Value(crm.PermissionRole).Str(), after.Value(crm.PermissionEntity).Str()
		if i := slices.IndexFunc(d.Schema().Permissions, func(r *crm.Record) bool {
			return r.ID != after.ID && r.Value(crm.PermissionRole).Str() == role && r.Value(crm.PermissionEntity).Str() == name
		}); i >= 0 {
			message := fmt.Sprintf("role %s already has a permission for %s; edit that one", role, name)
			return d.Refuse(&crm.Error{Code: crm.CodeExists, Item: "permission", Message: message})
		}
		e := d.NextSchema().Entity(name)
		fields := slices.Concat(
			after.Value(crm.PermissionHidden).Set(),
			after.Value(crm.PermissionReadOnly).Set(),
			after.Value(crm.PermissionVisibleFields).Set(),
		)
		if (e == nil || e.Secret) && (name != crm.EveryEntity || len(fields) > 0) {
			const message = "a permission must name an existing entity, or * for all other entities; " +
				"a permission for * cannot list fields"
			return d.Refuse(&crm.Error{Code: crm.CodeUnknownEntity, Item: name, Message: message})
		}
		if name == attachmentEntity {
			const message = "files inherit the permissions of their record; " +
				"grant a permission on the record's entity instead"
			return d.Refuse(&crm.Error{Code: crm.CodeInvalid, Item: name, Message: message})
		}
		if e != nil && (slices.Contains(publicSystemEntities, e.ID) || referenceSpecs[name] != nil && len(fields) > 0) {
			const message = "these records cannot be restricted this way: " +
				"their visibility follows the records that they refer to"
			return d.Refuse(&crm.Error{Code: crm.CodeInvalid, Item: name, Message: message})
		}
		for _, f := range fields {
			if e.Field(f) == nil || e.Field(f).ID < crm.FirstField {
				return d.Refuse(&crm.Error{Code: crm.CodeUnknownField, Item: f, Message: name + " has no such field that a permission can restrict"})
			}
		}
	}
	return nil
}
