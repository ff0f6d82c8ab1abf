package identity

import (
	"maps"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/store"
)

// A KeyHolder is a user who may unlock a branch's keys.
type KeyHolder struct {
	ID           crm.RecordID
	Email        string
	PasswordHash string // "" if the user has no password
}

// KeyHolders returns the managers of a site and the admins who may sign in there, ordered by ID. It omits users who have
// no credential at this node.
func KeyHolders(rd *store.Reader, site string, now time.Time) (holders []KeyHolder, _ error) {
	users := map[string]bool{}
	for r, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityCredential)) {
		if err != nil {
			return nil, err
		}
		users[r.Value(crm.CredentialUser).Str()] = true
	}
	for _, text := range slices.Sorted(maps.Keys(users)) {
		id, _ := crm.ParseRecordID(text) // no user has the zero ID
		ok, err := access.MayUnlock(rd, id, site)
		if err != nil {
			return nil, err
		}
		if !ok {
			continue
		}
		usr, err := activeUser(rd, id)
		if err == nil {
			usr.Credentials, err = credentialsOf(rd, usr, now)
		}
		if err != nil {
			return nil, err
		}
		holders = append(holders, KeyHolder{id, usr.Email, usr.passwordHash()})
	}
	return holders, nil
}
