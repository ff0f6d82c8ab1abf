package app

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/work"
	"github.com/tradepost-crm/tradepost/store"
)

// WithQuota returns a Node that enforces the user and storage quotas. usedBytes returns the size of n's data.
func WithQuota(n Node, quota api.OrgQuota, usedBytes func() (int64, error)) Node {
	return &limitedNode{Node: n, quota: quota, usedBytes: usedBytes}
}

// A limitedNode refuses edits that exceed the quota of a hosted organization. Edits from replicas do not pass through
// it: they are already acknowledged.
type limitedNode struct {
	Node
	usedBytes func() (int64, error)
	quota     api.OrgQuota
	userEdits sync.Mutex // held from counting the users until the commit, so that two edits cannot add the last user
}

// Commit is [Node.Commit]. The error may have [api.CodeOrgQuota].
func (m *limitedNode) Commit(ctx context.Context, req crm.Request) (crm.Receipt, error) {
	if m.quota.StorageMB > 0 && needsStorage(req) {
		if err := m.checkStorage(ctx, req); err != nil {
			return crm.Receipt{}, err
		}
	}
	if m.quota.Users > 0 && slices.ContainsFunc(req.Ops, func(op crm.Op) bool { return op.Entity == catalog.User }) {
		m.userEdits.Lock()
		defer m.userEdits.Unlock()
		if err := m.checkUsers(ctx, req); err != nil {
			return crm.Receipt{}, err
		}
	}
	return m.Node.Commit(ctx, req)
}

// checkStorage counts a file's whole size when its upload starts, so that no upload is refused halfway.
func (m *limitedNode) checkStorage(ctx context.Context, req crm.Request) error {
	needed, err := m.usedBytes()
	if err != nil {
		return err
	}
	_, err = m.Read(ctx, Local, func(rd *store.Reader) error {
		for _, op := range req.Ops {
			if op.Entity == catalog.File && op.Kind.MayCreate() {
				needed += fileSize(rd.Schema().EntityByID(op.Entity), op.Draft())
			}
		}
		return nil
	})
	if err != nil || needed < m.quota.StorageBytes() {
		return err
	}
	message := fmt.Sprintf("this would exceed your organization's %d MiB of storage, so it was not saved; "+
		"ask your provider to raise the quota", m.quota.StorageMB)
	return &crm.Error{Code: api.CodeOrgQuota, Item: "storage", Message: message}
}

// needsStorage reports whether a full organization must refuse an edit. It can still delete, erase, control access and
// finish uploads. Incoming messages and opt-outs are also saved, because their senders would not repeat them.
func needsStorage(req crm.Request) bool {
	isErasure := func(op crm.Op) bool { return op.Entity == crm.EntityErasure }
	if req.Actor != "admin" && !access.NeedsAuthorization(req.Actor) || slices.ContainsFunc(req.Ops, isErasure) {
		return false
	}
	exempt := []crm.EntityID{catalog.User, crm.EntityCredential, crm.EntityPermission, crm.EntityServiceAccount, crm.EntityNode, crm.EntitySite}
	return slices.ContainsFunc(req.Ops, func(op crm.Op) bool {
		return op.Kind != crm.OpDelete && !slices.Contains(exempt, op.Entity) && (op.Entity != catalog.File || op.Kind.MayCreate())
	})
}

// checkUsers refuses an edit that raises the number of users above the quota.
func (m *limitedNode) checkUsers(ctx context.Context, req crm.Request) error {
	decision, err := m.Try(ctx, req)
	if err != nil && decision.Outcome.Kind != crm.Rejected { // the commit reports a rejection
		return err
	}
	_, err = m.Read(ctx, Local, func(rd *store.Reader) error {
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
		if n, err := CountUsers(rd); err != nil || n+added <= m.quota.Users {
			return err
		}
		message := fmt.Sprintf("your organization has reached its quota of active users (%d); "+
			"deactivate a user, or ask your provider to raise the quota", m.quota.Users)
		return &crm.Error{Code: api.CodeOrgQuota, Item: "users", Message: message}
	})
	return err
}

// seats returns 1 for an active user with a role, and otherwise 0.
func seats(s *crm.Schema, user *crm.Record) int {
	e := s.EntityByID(catalog.User)
	if !work.IsActive(s, user) || !e.Row(user).Has(field.Roles) {
		return 0
	}
	return 1
}

// CountUsers returns the number of users that count toward the quota. rd must not be scoped to a caller.
func CountUsers(rd *store.Reader) (n int, err error) {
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
