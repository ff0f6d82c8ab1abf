package mirror

import (
	"cmp"
	"fmt"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	defaultAccount = "mirror"
	defaultRole    = "mirror"
	// noKey is the key hash of an account that the mirror has created. No API key has this hash.
	noKey = "none"
)

// findAccount returns the service account with the name, or nil.
func findAccount(rd *store.Reader, name string) (*crm.Record, error) {
	e := rd.Schema().EntityByID(crm.EntityServiceAccount)
	id, ok, err := rd.Lookup(e, e.FieldByID(crm.ServiceAccountName), crm.TextValue(name))
	if !ok {
		return nil, err
	}
	return rd.Record(e.ID, id)
}

func hasKey(account *crm.Record) bool { return account.Value(crm.ServiceAccountKeyHash).Str() != noKey }

// denial returns why the mirror may not read as an account, or "". Expiry applies only to the API key.
func denial(account *crm.Record, name string) string {
	if account != nil && (access.ServiceAccount{Record: account}).Active() {
		return ""
	}
	return fmt.Sprintf("the service account %s is disabled or removed; enable it, or choose another", name)
}

// An accountPlan has two edits, because a role must exist before it is assigned. Either may be empty.
type accountPlan struct{ role, account crm.Request }

// build plans to create the service account and the default role if they are missing, or to change the account's role.
// previous is the account that the mirror has used so far.
func (p *accountPlan) build(a *app.App, rd *store.Reader, in api.MirrorInput, previous string) error {
	account, err := findAccount(rd, in.ServiceAccount)
	if err != nil {
		return err
	}
	role, now := cmp.Or(in.Role, defaultRole), a.Now()
	v := queue.Values{crm.ServiceAccountRoles: crm.ChoicesValue(role)}
	switch denied := denial(account, in.ServiceAccount); {
	case account == nil && in.Role == "" && (in.ServiceAccount != defaultAccount || in.ServiceAccount == previous):
		// A misspelled or removed account must not become one that reads everything.
		return app.Invalid("service_account", "there is no service account %q; to create it, also give a role", app.Truncate(in.ServiceAccount))
	case account == nil:
		v[crm.ServiceAccountName], v[crm.ServiceAccountKeyHash] = crm.TextValue(in.ServiceAccount), crm.TextValue(noKey)
		v[crm.ServiceAccountStarted] = crm.InstantValue(now)
		v[crm.ServiceAccountUntil] = crm.InstantValue(now.AddDate(0, 0, access.MaxServiceAccountDays-1))
		p.account.Ops = append(p.account.Ops, v.Op(crm.OpCreate, crm.EntityServiceAccount, a.NewID()))
	case denied != "":
		return app.Invalid("service_account", "%s", denied)
	case in.Role == "":
		return nil
	case hasKey(account):
		return app.Invalid("role", "this service account has an API key, so the mirror does not change its role")
	default:
		queue.Update(rd, &p.account, account, v)
	}
	if access.RoleExists(rd.Schema(), role) {
		return nil
	}
	id := catalog.PermissionID(role, crm.EveryEntity)
	if removed, err := rd.Record(crm.EntityPermission, id); err != nil || role != defaultRole {
		return cmp.Or(err, app.Invalid("role", "there is no role %q", app.Truncate(role)))
	} else if removed != nil {
		id = a.NewID()
	}
	all := crm.ChoiceValue(access.All.String())
	permission := queue.Values{crm.PermissionRole: crm.TextValue(role), crm.PermissionEntity: crm.TextValue(crm.EveryEntity),
		crm.PermissionRead: all, crm.PermissionExport: all}
	p.role.Ops = append(p.role.Ops, permission.Op(crm.OpCreate, crm.EntityPermission, id))
	return nil
}
