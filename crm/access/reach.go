package access

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

// checkReach keeps a branch's machine to its branch. The masters know which machine an edit comes
// from, and believe it who has made the edit, so whoever has that machine can name anybody. What
// would carry him further is therefore done at a master: to give a user rights or his address, to
// change how people of other sites and those with all rights sign in, and to approve all rights in
// an emergency.
func checkReach(d *decide.Draft) error {
	if d.AtHeadOffice() {
		return nil
	}
	for was, now := range d.Changes() {
		far, err := false, error(nil)
		switch e := d.Schema().EntityByID(now.Entity); {
		case e == nil:
		case e.Name == "user":
			far = givesRights(e, was, now)
		case e.ID == crm.EntityCredential:
			far, err = opensElsewhere(d, now)
		case e.ID == crm.EntityEmergency:
			approved := now.Value(crm.EmergencyApproved)
			far = !approved.IsNull() && (was == nil || !was.Value(crm.EmergencyApproved).Equal(approved)) && opens(d, now.Value(crm.EmergencyRole).Str())
		}
		if err != nil {
			return err
		}
		if far {
			return d.Refuse(&crm.Error{Code: crm.CodeForbidden, Item: d.Schema().EntityByID(now.Entity).Name,
				Message: "this reaches beyond the branch, so it is done at head office: ask there, or run the command against a master"})
		}
	}
	return nil
}

// givesRights reports whether the change of a user changes what somebody may do.
func givesRights(e *crm.Entity, was, now *crm.Record) bool {
	if was == nil {
		f := e.Field("roles")
		return f != nil && !now.Value(f.ID).IsNull()
	}
	if was.Deleted && !now.Deleted {
		return true
	}
	return slices.ContainsFunc(identity, func(name string) bool {
		f := e.Field(name)
		if f == nil {
			return false
		}
		had, has := was.Value(f.ID), now.Value(f.ID)
		switch name { // anybody may be put out, and nobody back in
		case "signed_out":
			return false // decide.Decide lets it move forward only
		case "active":
			return has.Bool() && !had.Bool()
		}
		return !had.Equal(has)
	})
}

// opensElsewhere reports whether the credential lets in somebody who works at another site, or who
// has all rights.
func opensElsewhere(d *decide.Draft, credential *crm.Record) (bool, error) {
	id, err := crm.ParseRecordID(credential.Value(crm.CredentialUser).Str())
	if err != nil {
		return true, nil
	}
	e := d.Schema().Entity("user")
	user, err := d.Record(e.ID, id)
	if user == nil || err != nil {
		return true, err
	}
	value := func(name string) (v crm.Value) {
		if f := e.Field(name); f != nil {
			v = user.Value(f.ID)
		}
		return v
	}
	return crm.FoldText(value("site").Str()) != crm.FoldText(d.Site()) || opens(d, value("roles").Set()...), nil
}

// opens reports whether the roles together leave nothing closed.
func opens(d *decide.Draft, names ...string) bool {
	return len(names) > 0 && rolesOf(d.Schema(), slices.Sorted(slices.Values(names)), Read).open
}
