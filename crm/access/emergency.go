package access

import (
	"fmt"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

// EmergencyOf returns the emergency in which the actor has a role now, nil if there is none.
func EmergencyOf(v crm.View, actor string, now time.Time) (*crm.Record, error) {
	e := v.Schema().EntityByID(crm.EntityEmergency)
	if e == nil || !Asks(actor) || IsCustomer(actor) {
		return nil, nil
	}
	for r, err := range v.Having(e, e.FieldByID(crm.EmergencyUser), crm.TextValue(actor)) {
		if err != nil || crm.EmergencyHolds(r, now) {
			return r, err
		}
	}
	return nil, nil
}

// checkEmergencies judges the emergencies that the Mutation writes: they are short, for a role that
// there is, and approved by somebody else, unless their branch was cut off.
func checkEmergencies(d *decide.Draft) error {
	m := d.Mutation()
	for was, now := range d.Changes() {
		if now.Entity != crm.EntityEmergency || now.Deleted {
			continue
		}
		refuse := func(code crm.Code, item, format string, args ...any) error {
			return d.Refuse(&crm.Error{Code: code, Item: item, Message: fmt.Sprintf(format, args...)})
		}
		user, role, until := now.Value(crm.EmergencyUser).Str(), now.Value(crm.EmergencyRole).Str(), now.Value(crm.EmergencyUntil).Time()
		own := crm.FoldText(m.Actor) == crm.FoldText(user)
		changed := func(f crm.FieldID) bool { return was == nil || !was.Value(f).Equal(now.Value(f)) }
		by := now.Value(crm.EmergencyApproved).Str()
		author, err := Of(d.Before(), m.Actor) // without what an emergency gives him
		if err != nil {
			return err
		}
		limited := author != nil
		switch {
		case !slices.ContainsFunc(d.Schema().Rights, func(r *crm.Record) bool { return r.Value(crm.RightRole).Str() == role }):
			return refuse(crm.CodeInvalid, "role", "there is no role %q; `tradepost role list` shows those that there are", role)
		case was == nil && Asks(m.Actor) && !own:
			return refuse(crm.CodeForbidden, "user", "everybody asks for himself")
		case changed(crm.EmergencyUntil) && until.After(m.HLC.Time().Add(crm.MaxEmergency)):
			return refuse(crm.CodeInvalid, "until", "an emergency lasts %d minutes at most", int(crm.MaxEmergency.Minutes()))
		case changed(crm.EmergencyApproved) && by != "" && (own || by != m.Actor || crm.FoldText(by) == crm.FoldText(user)):
			return refuse(crm.CodeForbidden, "approved_by", "somebody else than the user has to approve it")
		case changed(crm.EmergencyApproved) && by != "" && rolesOf(d.Schema(), []string{role}, Read).open && limited:
			return refuse(crm.CodeForbidden, "role", "only who has all rights can approve that somebody gets them: ask an administrator")
		case was != nil && own && until.After(was.Value(crm.EmergencyUntil).Time()):
			return refuse(crm.CodeForbidden, "until", "you can end it earlier; ask anew if you need longer")
		case was == nil && now.Value(crm.EmergencyAlone).Bool() && d.AtHeadOffice():
			return refuse(crm.CodeForbidden, "alone", "at head office somebody has to approve it")
		case was == nil && now.Value(crm.EmergencyAlone).Bool() && rolesOf(d.Schema(), []string{role}, Read).open:
			return refuse(crm.CodeForbidden, "role", "nobody gets all rights without approval, not even while the line is down; ask for a role that does less")
		}
	}
	return nil
}
