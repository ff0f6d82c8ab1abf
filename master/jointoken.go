package master

import (
	"context"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/master/raftnode"
	"github.com/tradepost-crm/tradepost/store"
)

// CreateToken creates a single-use token that lets one node with the given role join at an existing site within ttl.
// It returns the join token to pass to the new node.
func (m *membership) CreateToken(ctx context.Context, actor, site string, role auth.Role, ttl time.Duration) (auth.JoinString, error) {
	err := m.raftNode.DB().View(func(tx *store.Tx) error {
		members, err := m.server.MembershipCache().At(tx)
		if err != nil {
			return err
		}
		if _, ok := members.Sites[site]; !ok {
			return &crm.Error{Code: crm.CodeNotFound, Op: "create token", Item: site, Message: "no such site; create it first"}
		}
		return nil
	})
	if err != nil {
		return auth.JoinString{}, err
	}
	joinString, op, err := m.NewToken(auth.JoinGrant{Site: site, Role: role, TTL: ttl})
	if err == nil {
		_, err = m.committer.Commit(ctx, crm.Request{Actor: actor, Intent: "node.add", Ops: []crm.Op{op}})
	}
	return joinString, err
}

// NewToken returns a join token that becomes valid when op is committed. The same edit may create the site.
// The error has [CodeSiteTaken] if the token is for a second replica of a site.
func (m *membership) NewToken(g auth.JoinGrant) (joinString auth.JoinString, op crm.Op, err error) {
	if !slices.Contains(crm.JoinRoles, string(g.Role)) || g.TTL <= 0 {
		message := fmt.Sprintf("a join token needs one of the roles %q and a positive lifetime", crm.JoinRoles)
		return joinString, op, &crm.Error{Code: crm.CodeInvalid, Op: "create token", Message: message}
	}
	joinString = auth.JoinString{CAPin: auth.Pin(m.cfg.CA.Cert), Role: g.Role, URL: g.URL}
	err = m.raftNode.DB().View(func(tx *store.Tx) error {
		members, err := m.server.MembershipCache().At(tx)
		if err != nil {
			return err
		}
		leader, _, _ := m.raftNode.Leader()
		joinString.Endpoints = members.MasterAddresses(raftnode.NodeOf(leader))
		if i := slices.Index(joinString.Endpoints, members.Nodes[m.node].SyncAddr); i >= 0 {
			joinString.Endpoints[i] = m.cfg.SyncAddress // a master that has just moved has not yet updated its record
		}
		if g.Role.AssignedRole() == auth.RoleReplica { // a master must reach the others' ports
			joinString.MasterURLs = members.MasterURLs()
			if strings.HasPrefix(m.cfg.URL, "https://") {
				joinString.MasterURLs[m.cfg.SyncAddress] = m.cfg.URL
			}
		}
		joinString.Endpoints = joinString.Endpoints[:min(len(joinString.Endpoints), 16)]
		if n, ok := members.ReplicaOf(g.Site); ok && g.Role.AssignedRole() == auth.RoleReplica {
			return siteTakenError(g.Site, n.Node)
		}
		return nil
	})
	if err != nil {
		return joinString, op, err
	}
	if joinString.Token, err = m.newJoinToken(); err != nil {
		return joinString, op, err
	}
	if _, err := joinString.Encode(); err != nil {
		return joinString, op, wrapAuthError(err)
	}
	hash := joinString.Token.Hash()
	return joinString, crm.Op{Kind: crm.OpCreate, Entity: crm.EntityJoinToken, Record: m.newRecordID(), Cells: []crm.Input{
		{Field: crm.JoinTokenID, Value: crm.TextValue(joinString.Token.ID)},
		{Field: crm.JoinTokenHash, Value: crm.TextValue(hex.EncodeToString(hash[:]))},
		{Field: crm.JoinTokenSite, Value: crm.TextValue(g.Site)},
		{Field: crm.JoinTokenRole, Value: crm.ChoiceValue(string(g.Role))},
		{Field: crm.JoinTokenUntil, Value: crm.InstantValue(m.now().Add(g.TTL))},
		{Field: crm.JoinTokenStatus, Value: crm.ChoiceValue("open")},
		{Field: crm.JoinTokenURL, Value: crm.TextValue(g.URL)},
	}}, nil
}
