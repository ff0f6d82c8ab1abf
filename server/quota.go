package server

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/store"
)

// hostedColumnBytes limits the report cache of a hosted node.
const hostedColumnBytes = 64 << 20

// A limitedMaster refuses edits that exceed the quota of a hosted organization. Edits from replicas do not pass through
// it: they are already acknowledged.
type limitedMaster struct {
	*master.Master
	quota     api.OrgQuota
	userEdits sync.Mutex // held from counting the users until the commit, so that two edits cannot add the last user
}

// Commit is [app.Node.Commit]. The error may have [api.CodeOrgQuota].
func (m *limitedMaster) Commit(ctx context.Context, req crm.Request) (crm.Receipt, error) {
	if limit := m.quota.StorageBytes(); limit > 0 && needsStorage(req) && storageBytes(m.Status()) >= limit {
		return crm.Receipt{}, &crm.Error{Code: api.CodeOrgQuota, Item: "storage", Message: fmt.Sprintf("your organization has used its %d MiB of storage, so the edit was not saved; ask your provider to raise the quota", m.quota.StorageMB)}
	}
	if m.quota.Users > 0 && slices.ContainsFunc(req.Ops, func(op crm.Op) bool { return op.Entity == catalog.User }) {
		m.userEdits.Lock()
		defer m.userEdits.Unlock()
		if err := m.checkUsers(ctx, req); err != nil {
			return crm.Receipt{}, err
		}
	}
	return m.Master.Commit(ctx, req)
}

// needsStorage reports whether a full organization must refuse an edit. It can still delete, erase and control access.
// Incoming messages and opt-outs are also saved, because their senders would not repeat them.
func needsStorage(req crm.Request) bool {
	if req.Actor != "admin" && !access.NeedsAuthorization(req.Actor) || slices.ContainsFunc(req.Ops, func(op crm.Op) bool { return op.Entity == crm.EntityErasure }) {
		return false
	}
	exempt := []crm.EntityID{catalog.User, crm.EntityCredential, crm.EntityPermission, crm.EntityServiceAccount, crm.EntityNode, crm.EntitySite}
	return slices.ContainsFunc(req.Ops, func(op crm.Op) bool { return op.Kind != crm.OpDelete && !slices.Contains(exempt, op.Entity) })
}

func storageBytes(s master.Status) int64 { return s.Store.Bytes - s.Store.FreeBytes }

// checkUsers refuses an edit that raises the number of users above the quota.
func (m *limitedMaster) checkUsers(ctx context.Context, req crm.Request) error {
	decision, err := m.Try(ctx, req)
	if err != nil && decision.Outcome.Kind != crm.Rejected { // the commit reports a rejection
		return err
	}
	_, err = m.Read(ctx, app.Local, func(rd *store.Reader) error {
		added := 0
		for _, after := range decision.Writes {
			if after.Entity != catalog.User {
				continue
			}
			before, err := rd.Record(after.Entity, after.ID)
			if err != nil {
				return err
			}
			added += seats(rd.Schema(), after) - seats(rd.Schema(), before)
		}
		if added <= 0 {
			return nil
		}
		if n, err := countUsers(rd); err != nil || n+added <= m.quota.Users {
			return err
		}
		return &crm.Error{Code: api.CodeOrgQuota, Item: "users", Message: fmt.Sprintf("your organization has reached its quota of active users (%d); deactivate a user, or ask your provider to raise the quota", m.quota.Users)}
	})
	return err
}

// seats returns 1 for an active user with a role, and otherwise 0.
func seats(s *crm.Schema, user *crm.Record) int {
	e := s.EntityByID(catalog.User)
	if user == nil || user.Deleted || user.Value(e.Field("active").ID).Equal(crm.BoolValue(false)) || user.Value(e.Field("roles").ID).IsNull() {
		return 0
	}
	return 1
}

func countUsers(rd *store.Reader) (n int, err error) {
	e := rd.Schema().EntityByID(catalog.User)
	if e == nil {
		return 0, nil
	}
	for user, err := range rd.Scan(e) {
		if err != nil {
			return 0, err
		}
		n += seats(rd.Schema(), user)
	}
	return n, nil
}
