package access

import (
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// signInSiteFields lists the fields that let users sign in at other sites than their own. Each holds site
// names.
var signInSiteFields = []struct{ entity, field, noun, remedy string }{
	{"user", field.SigninSites, "visiting user", "`tradepost user edit EMAIL --signin-sites OTHERS`"},
	{"site", field.SigninFor, "other site", "`tradepost site update OTHER --signin-for OTHERS`"},
}

// checkSignInSites refuses a change to where users may sign in unless it is made at a master and names
// existing sites. A branch could otherwise obtain the credentials of any user.
func checkSignInSites(d *decide.Draft) error {
	for before, after := range d.Changes() {
		e := d.Schema().EntityByID(after.Entity)
		for _, ref := range signInSiteFields {
			if e == nil || e.Name != ref.entity || e.Field(ref.field) == nil {
				continue
			}
			if err := checkSiteNames(d, e.Field(ref.field), before, after); err != nil {
				return err
			}
		}
	}
	return nil
}

func checkSiteNames(d *decide.Draft, f *crm.Field, before, after *crm.Record) error {
	var old []string
	if before != nil && !before.Deleted {
		old = before.Value(f.ID).Set()
	}
	names := after.Value(f.ID).Set()
	if after.Deleted || slices.Equal(old, names) {
		return nil
	}
	if !d.AtMaster() {
		const message = "only head office decides where users may sign in; run the command against a master"
		return d.Refuse(&crm.Error{Code: crm.CodeForbidden, Item: f.Name, Message: message})
	}
	for _, name := range names {
		site, err := crm.SiteByName(d.Before(), name)
		if err != nil {
			return err
		}
		if site == nil {
			return d.Refuse(unknownSiteError(f.Name, name))
		}
	}
	return nil
}

func unknownSiteError(field, name string) *crm.Error {
	return &crm.Error{Code: crm.CodeNotFound, Item: field, Message: fmt.Sprintf("no site %q; run `tradepost site list` to see all sites", crm.Clip(name))}
}
