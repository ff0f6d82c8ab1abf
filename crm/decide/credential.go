package decide

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// placeCredentials stores the credentials of each affected user in the territories of the sites where that user
// may sign in. It runs after validation, because the system makes these writes, not the author.
//
// A replica skips this step. It lacks the records of other sites, and it can read its own pending credentials
// regardless of their territory.
func (d *decider) placeCredentials() error {
	userEntity := d.Schema().Entity("user")
	if d.env.Rev == crm.Pending || userEntity == nil {
		return nil
	}
	p := credentialPlacer{decider: d, userEntity: userEntity}
	for before, r := range (&Draft{d}).Changes() {
		switch r.Entity {
		case crm.EntityCredential:
			p.addUser(r.Value(crm.CredentialUser).Str())
		case userEntity.ID:
			if before == nil || !slices.Equal(p.sitesOf(before), p.sitesOf(r)) {
				p.addUser(r.ID.String())
			}
		case crm.EntitySite:
			if before == nil || before.Deleted != r.Deleted {
				if err := p.addSite(r); err != nil {
					return err
				}
			}
		}
	}
	slices.Sort(p.users)
	for _, user := range slices.Compact(p.users) {
		if err := p.placeUser(user); err != nil {
			return err
		}
	}
	return nil
}

// deleteUsedRecoveryCode deletes the original and all copies of the recovery code that the mutation uses, if any.
func deleteUsedRecoveryCode(d *decider) error {
	proof, ok := strings.CutPrefix(d.m.Intent, crm.IntentRecoveryPrefix)
	if !ok {
		return nil
	}
	e := d.Schema().EntityByID(crm.EntityCredential)
	for stored, err := range d.Having(e, e.FieldByID(crm.CredentialKey), crm.TextValue(crm.RecoveryCodeKey(proof))) {
		if err != nil {
			return err
		}
		r, err := d.record(e.ID, stored.ID)
		if err != nil {
			return err
		}
		if !r.Deleted && crm.UsesRecoveryCode(d.m.Intent, r) {
			d.edit(r).Deleted = true
		}
	}
	return nil
}

// A credentialPlacer holds the state of placeCredentials.
type credentialPlacer struct {
	*decider
	userEntity *crm.Entity
	users      []string      // ids of the affected users, as in crm.CredentialUser; may repeat
	newSites   []*crm.Record // sites that the mutation created or restored
}

func (p *credentialPlacer) addUser(id string) { p.users = append(p.users, id) }

// addSite adds the users of a site that was created, deleted or restored. It searches only the "site" field of
// users, which may name a site that does not exist. Additional sign-in sites must always exist, so they need no
// search.
func (p *credentialPlacer) addSite(site *crm.Record) error {
	if !site.Deleted {
		p.newSites = append(p.newSites, site)
	}
	if !slices.ContainsFunc(p.userEntity.Indexes, func(x crm.Index) bool { return slices.Equal(x.Fields, []string{"site"}) }) {
		return nil
	}
	for user, err := range p.Having(p.userEntity, p.userEntity.Field(field.Site), site.Value(crm.SiteName)) {
		if err != nil {
			return err
		}
		p.addUser(user.ID.String())
	}
	return nil
}

// sitesOf returns the names of the sites that need a user's credentials, starting with the user's own site,
// which may be "". It returns nil for a missing, deleted or deactivated user.
func (p *credentialPlacer) sitesOf(user *crm.Record) []string {
	if user == nil || user.Deleted {
		return nil
	}
	if p.userEntity.Row(user).Value(field.Active).Equal(crm.BoolValue(false)) {
		return nil
	}
	own, added := crm.SignInSites(p.Schema(), user)
	return append([]string{own}, added...)
}

// placeUser moves a user's credentials to the territory of the user's own site, and keeps one copy of each in the
// territory of every additional sign-in site. Records that no site needs, including all tombstones, move to the
// head office territory, so that replicas drop them and their history.
func (p *credentialPlacer) placeUser(user string) error {
	records, err := p.credentialsOf(user)
	if err != nil {
		return err
	}
	home, added := crm.HeadOffice, []crm.TerritoryID(nil)
	if slices.ContainsFunc(records, func(r *crm.Record) bool { return !r.Deleted }) {
		if home, added, err = p.territoriesOf(user); err != nil {
			return err
		}
	}
	needed := map[crm.RecordID]bool{}
	for _, r := range records {
		if r.Deleted || crm.IsCredentialCopy(r) {
			continue
		}
		if needed[r.ID] = true; r.Territory != home {
			p.place(p.edit(r), crm.RecordID{}, home)
		}
		for _, t := range added {
			id, err := p.copyCredential(r, t)
			if err != nil {
				return err
			}
			needed[id] = true
		}
	}
	for _, r := range records {
		if !needed[r.ID] {
			r = p.edit(r)
			r.Deleted = true
			p.place(r, crm.RecordID{}, crm.HeadOffice)
		}
	}
	return nil
}

// credentialsOf returns a user's live credentials and copies, and those that the mutation deleted.
func (p *credentialPlacer) credentialsOf(user string) (out []*crm.Record, err error) {
	e := p.Schema().EntityByID(crm.EntityCredential)
	isUsers := func(r *crm.Record) bool { return r.Entity == e.ID && r.Value(crm.CredentialUser).Str() == user }
	for r, err := range p.withWrites(p.Having(e, e.FieldByID(crm.CredentialUser), crm.TextValue(user)), isUsers) {
		if err != nil {
			return nil, err
		}
		if isUsers(r) { // the index ignores case
			out = append(out, r)
		}
	}
	return out, nil
}

// territoriesOf returns the territory for a user's credentials and the territories for their copies.
func (p *credentialPlacer) territoriesOf(user string) (home crm.TerritoryID, added []crm.TerritoryID, err error) {
	home = crm.HeadOffice
	id, parseErr := crm.ParseRecordID(user)
	if parseErr != nil || id.String() != user {
		return home, nil, nil
	}
	r, err := p.record(p.userEntity.ID, id)
	if err != nil {
		return home, nil, err
	}
	for i, name := range p.sitesOf(r) {
		switch t, err := p.siteTerritory(name); {
		case err != nil:
			return home, nil, err
		case t == 0 || t == home:
		case i == 0:
			home = t
		default:
			added = append(added, t)
		}
	}
	return home, added, nil
}

// siteTerritory returns the credential territory of the site with that name, or 0 if there is no such site.
// It assigns the territory on first use.
func (p *credentialPlacer) siteTerritory(name string) (crm.TerritoryID, error) {
	site, err := crm.SiteByName(p, name)
	if i := slices.IndexFunc(p.newSites, func(r *crm.Record) bool { return crm.FoldCase(r.Value(crm.SiteName).Str()) == crm.FoldCase(name) }); i >= 0 {
		site = p.newSites[i]
	}
	if site != nil && err == nil {
		site, err = p.record(crm.EntitySite, site.ID)
	}
	if site == nil || site.Deleted || err != nil {
		return 0, err
	}
	number := site.Value(crm.SiteCredentialTerritory)
	if number.IsNull() {
		if number, err = p.unusedTerritory(site.ID); err != nil {
			return 0, err
		}
		p.setDerived(site, crm.SiteCredentialTerritory, number)
	}
	return crm.TerritoryID(number.Int()), nil
}

// unusedTerritory returns a credential territory that no site uses. It hashes the site's id instead of using a
// counter, which could reuse the number of a deleted site that is later restored.
func (p *credentialPlacer) unusedTerritory(site crm.RecordID) (crm.Value, error) {
	e := p.Schema().EntityByID(crm.EntitySite)
	for sum := sha256.Sum256(site[:]); ; sum = sha256.Sum256(sum[:]) {
		const first = uint32(crm.FirstCredentialTerritory)
		number, used := crm.IntegerValue(int64(first+binary.BigEndian.Uint32(sum[:])%first)), false
		hasNumber := func(r *crm.Record) bool {
			return r.Entity == e.ID && r.Value(crm.SiteCredentialTerritory).Equal(number)
		}
		for _, err := range p.withWrites(p.Having(e, e.FieldByID(crm.SiteCredentialTerritory), number), hasNumber) {
			if err != nil {
				return number, err
			}
			used = true
		}
		if !used {
			return number, nil
		}
	}
}

// copyCredential makes the copy of a credential in territory t equal to the original, including the stamps
// of its cells, and returns the copy's id.
func (p *credentialPlacer) copyCredential(original *crm.Record, t crm.TerritoryID) (crm.RecordID, error) {
	id := crm.CredentialCopyID(original.ID, t)
	old, err := p.record(original.Entity, id)
	if err != nil {
		return id, err
	}
	want := original.Clone()
	want.SetCell(crm.Cell{Field: crm.CredentialOriginal, Value: crm.TextValue(original.ID.String()), Stamp: p.stamp})
	sameValue := func(a, b crm.Cell) bool { return a.Field == b.Field && a.Value.Equal(b.Value) }
	if old != nil && !old.Deleted && old.Territory == t && slices.EqualFunc(old.Cells, want.Cells, sameValue) {
		return id, nil
	}
	if old == nil {
		old = p.edit(&crm.Record{Entity: original.Entity, ID: id})
		p.originals[len(p.originals)-1] = nil
	}
	r := p.edit(old)
	r.Cells, r.Deleted, r.Territory, r.Entered = want.Cells, false, t, p.env.Rev
	return id, nil
}
