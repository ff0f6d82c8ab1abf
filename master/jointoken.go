package master

import (
	"context"
	"encoding/hex"
	"fmt"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/master/raftnode"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// CreateToken creates a single-use token that lets one node with the given role join at site within ttl.
// It returns the join token to pass to the new node.
func (m *membership) CreateToken(ctx context.Context, actor, site string, role auth.Role, ttl time.Duration) (auth.JoinString, error) {
	joinString := auth.JoinString{CAPin: auth.Pin(m.cfg.CA.Cert)}
	err := m.raftNode.DB().View(func(tx *store.Tx) error {
		members, err := m.server.MembershipCache().At(tx)
		if err != nil {
			return err
		}
		leader, _, _ := m.raftNode.Leader()
		joinString.Endpoints = members.MasterAddresses(raftnode.NodeOf(leader))
		if i := slices.Index(joinString.Endpoints, members.Nodes[m.node].SyncAddr); i >= 0 {
			joinString.Endpoints[i] = m.cfg.SyncAddress // a master that has just moved has not yet updated its record
		}
		joinString.Endpoints = joinString.Endpoints[:min(len(joinString.Endpoints), 16)]
		return checkCanJoin(members, site, role)
	})
	if err != nil {
		return joinString, err
	}
	if ttl <= 0 {
		message := fmt.Sprintf("must be a positive duration such as 1h, got %s", ttl)
		return joinString, &crm.Error{Code: crm.CodeInvalid, Op: "create token", Item: "ttl", Message: message}
	}
	if joinString.Token, err = m.newJoinToken(); err != nil {
		return joinString, err
	}
	if _, err := joinString.Encode(); err != nil {
		return joinString, wrapAuthError(err)
	}
	_, err = m.committer.Commit(ctx, m.tokenRequest(actor, site, role, joinString.Token, ttl))
	return joinString, err
}

// checkCanJoin rejects a token request if the join would fail anyway.
func checkCanJoin(r *syncserver.Membership, site string, role auth.Role) error {
	if _, ok := r.Sites[site]; !ok {
		return &crm.Error{Code: crm.CodeNotFound, Op: "create token", Item: site, Message: "no such site; create it first"}
	}
	if role != auth.RoleMaster && role != auth.RoleReplica {
		return &crm.Error{Code: crm.CodeInvalid, Op: "create token", Item: "role", Message: fmt.Sprintf("invalid role %q: use master or replica", role)}
	}
	if n, ok := r.ReplicaOf(site); ok && role == auth.RoleReplica {
		return siteTakenError(site, n.Node)
	}
	return nil
}

func (m *membership) tokenRequest(actor, site string, role auth.Role, t auth.JoinToken, ttl time.Duration) crm.Request {
	hash := t.Hash()
	op := crm.Op{Kind: crm.OpCreate, Entity: crm.EntityJoinToken, Record: m.newRecordID(), Cells: []crm.Input{
		{Field: crm.JoinTokenID, Value: crm.TextValue(t.ID)},
		{Field: crm.JoinTokenHash, Value: crm.TextValue(hex.EncodeToString(hash[:]))},
		{Field: crm.JoinTokenSite, Value: crm.TextValue(site)},
		{Field: crm.JoinTokenRole, Value: crm.ChoiceValue(string(role))},
		{Field: crm.JoinTokenUntil, Value: crm.InstantValue(m.now().Add(ttl))},
		{Field: crm.JoinTokenStatus, Value: crm.ChoiceValue("open")},
	}}
	return crm.Request{Actor: actor, Intent: "token.create", Ops: []crm.Op{op}}
}
