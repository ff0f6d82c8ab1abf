package crm

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm/field"
)

// Fields of a site that determine which credentials it holds.
const (
	SiteSignInFor           FieldID = 30 // names of the sites whose users may also sign in at this site
	SiteCredentialTerritory FieldID = 31 // TerritoryID of the site's credentials, assigned by the masters; empty until it has any
)

// FirstCredentialTerritory is the lowest number of a credential territory, which holds the credentials of
// the users who may sign in at one site. Such a territory has no record and no code.
const FirstCredentialTerritory TerritoryID = 1 << 30

func siteSignInFields() []*Field {
	return []*Field{
		newField(SiteSignInFor, "signin_for", "Allow sign-in for users of sites", Choices).with(indexed),
		newField(SiteCredentialTerritory, "credential_territory", "Credential territory", Integer).with(autoNumbered),
	}
}

// A Finder finds records by id and by unique value. See [View].
type Finder interface {
	Schema() *Schema
	Record(EntityID, RecordID) (*Record, error)
	Lookup(*Entity, *Field, Value) (RecordID, bool, error)
}

// SiteByName returns the live site with that name, ignoring case, or nil if there is none.
func SiteByName(v Finder, name string) (*Record, error) {
	e := v.Schema().EntityByID(EntitySite)
	id, ok, err := v.Lookup(e, e.FieldByID(SiteName), TextValue(name))
	if !ok || err != nil {
		return nil, err
	}
	return v.Record(EntitySite, id)
}

// SignInSites returns the name of a user's own site, which may be "", and the names of the sites that head
// office has added for the user. The schema must have the entity "user".
func SignInSites(s *Schema, user *Record) (own string, added []string) {
	row := s.Entity("user").Row(user)
	return row.Text(field.Site), row.Value(field.SigninSites).Set()
}

// AdmitsUsersOf reports whether a branch accepts sign-ins from users of any of the given sites.
// signInFor is the value of the branch's [SiteSignInFor].
func AdmitsUsersOf(branch string, signInFor []string, sites ...string) bool {
	return slices.ContainsFunc(sites, func(site string) bool {
		isSite := func(name string) bool { return name == site || FoldCase(name) == FoldCase(site) }
		return isSite(branch) || slices.ContainsFunc(signInFor, isSite)
	})
}

// MaySignIn reports whether a user may sign in at the branch with that site name. Every user may sign in at
// the masters. It does not check whether the user is active.
func MaySignIn(v Finder, user *Record, branch string) (bool, error) {
	own, added := SignInSites(v.Schema(), user)
	if own == branch {
		return true, nil
	}
	site, err := SiteByName(v, branch)
	if site == nil || err != nil {
		return false, err
	}
	return AdmitsUsersOf(branch, site.Value(SiteSignInFor).Set(), append([]string{own}, added...)...), nil
}

// A CredentialGrant lets a site hold a credential territory.
type CredentialGrant struct {
	Territory TerritoryID
	Rev       Rev // revision since which the site has held the territory continuously
}

// CredentialGrants returns the credential territories that a site holds: its own, and those of the sites in
// its [SiteSignInFor].
func CredentialGrants(v Finder, site *Record) (out []CredentialGrant, err error) {
	add := func(owner *Record, since Rev) {
		if c := owner.Cell(SiteCredentialTerritory); c != nil && !c.Value.IsNull() {
			out = append(out, CredentialGrant{TerritoryID(c.Value.Int()), max(since, site.Entered, owner.Entered, c.Stamp.Rev)})
		}
	}
	add(site, 0)
	for i, name := range site.Value(SiteSignInFor).Set() {
		other, err := SiteByName(v, name)
		if err != nil {
			return nil, err
		}
		if other != nil && other.ID != site.ID {
			add(other, site.Cell(SiteSignInFor).Elems[i].Rev)
		}
	}
	return out, nil
}
