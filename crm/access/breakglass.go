package access

import (
	"fmt"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

// BreakGlassOf returns the actor's active break-glass grant, or nil if there is none.
func BreakGlassOf(v crm.View, actor string, now time.Time) (*crm.Record, error) {
	e := v.Schema().EntityByID(crm.EntityBreakGlass)
	if e == nil || !NeedsAuthorization(actor) || IsCustomer(actor) {
		return nil, nil
	}
	for r, err := range v.Having(e, e.FieldByID(crm.BreakGlassUser), crm.TextValue(actor)) {
		if err != nil || crm.BreakGlassActive(r, now) {
			return r, err
		}
	}
	return nil, nil
}

// checkBreakGlass validates the break-glass grants that the mutation writes. Each must last at most
// crm.MaxBreakGlass, name an existing role, and be approved by another user unless its branch was offline.
func checkBreakGlass(d *decide.Draft) error {
	m := d.Mutation()
	for before, now := range d.Changes() {
		if now.Entity != crm.EntityBreakGlass || now.Deleted {
			continue
		}
		refuse := func(code crm.Code, item, format string, args ...any) error {
			return d.Refuse(&crm.Error{Code: code, Item: item, Message: fmt.Sprintf(format, args...)})
		}
		user, role, until := now.Value(crm.BreakGlassUser).Str(), now.Value(crm.BreakGlassRole).Str(), now.Value(crm.BreakGlassUntil).Time()
		isRequester := crm.FoldCase(m.Actor) == crm.FoldCase(user)
		changed := func(f crm.FieldID) bool { return before == nil || !before.Value(f).Equal(now.Value(f)) }
		approver := now.Value(crm.BreakGlassApprovedBy).Str()
		author, err := Of(d.Before(), m.Actor) // excludes the author's own break-glass role
		if err != nil {
			return err
		}
		authorRestricted := author != nil
		switch {
		case !slices.ContainsFunc(d.Schema().Permissions, func(r *crm.Record) bool { return r.Value(crm.PermissionRole).Str() == role }):
			return refuse(crm.CodeInvalid, "role", "there is no role %q; `tradepost role list` lists the roles", role)
		case before == nil && NeedsAuthorization(m.Actor) && !isRequester:
			return refuse(crm.CodeForbidden, "user", "you can request break-glass access only for yourself")
		case changed(crm.BreakGlassUntil) && until.After(m.HLC.Time().Add(crm.MaxBreakGlass)):
			return refuse(crm.CodeInvalid, "until", "break-glass access lasts %d minutes at most", int(crm.MaxBreakGlass.Minutes()))
		case changed(crm.BreakGlassApprovedBy) && approver != "" && (isRequester || approver != m.Actor || crm.FoldCase(approver) == crm.FoldCase(user)):
			return refuse(crm.CodeForbidden, "approved_by", "another user must approve the request")
		case changed(crm.BreakGlassApprovedBy) && approver != "" && rolesOf(d.Schema(), []string{role}, Read).fullAccess && authorRestricted:
			return refuse(crm.CodeForbidden, "role", "only a user with full access can approve a request for full access; ask an administrator")
		case before != nil && isRequester && until.After(before.Value(crm.BreakGlassUntil).Time()):
			return refuse(crm.CodeForbidden, "until", "you cannot extend your own break-glass access; make a new request if you need more time")
		case before == nil && now.Value(crm.BreakGlassOffline).Bool() && d.AtMaster():
			return refuse(crm.CodeForbidden, "unapproved", "a request made at a master always needs approval")
		case before == nil && now.Value(crm.BreakGlassOffline).Bool() && rolesOf(d.Schema(), []string{role}, Read).fullAccess:
			return refuse(crm.CodeForbidden, "role", "full access always needs approval, even while offline; request a more limited role")
		}
	}
	return nil
}
