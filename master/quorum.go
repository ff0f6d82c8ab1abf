package master

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/crm"
)

// Spare returns nil if the other voters are a quorum without this master, else an error of code
// guard_failed. Each is asked now: one that has died a moment ago still has a good health record.
func (m *Master) Spare(ctx context.Context) error {
	voters, able, err := m.ableVoters(ctx)
	if quorum := len(voters)/2 + 1; err == nil && slices.Contains(voters, m.node) && len(able) < quorum {
		return &crm.Error{Code: crm.CodeGuard, Message: fmt.Sprintf("the quorum would be lost: it takes %d of %d voters, and without this one %d would be up and level with it; "+
			"bring the others back, or say --force to have edits wait meanwhile", quorum, len(voters), len(able))}
	}
	return err
}

// HandOver gives the lead, if this master has it, to the first of the successors that votes,
// answers and has caught up. The error has code guard_failed if none does.
func (m *Master) HandOver(ctx context.Context, successors []crm.NodeID) error {
	if !m.Leading() {
		return nil
	}
	_, able, err := m.ableVoters(ctx)
	if err != nil {
		return err
	}
	for _, n := range successors {
		if slices.Contains(able, n) {
			return m.ledger.transfer(ctx, serverID(n))
		}
	}
	return &crm.Error{Code: crm.CodeGuard, Op: "hand over the lead", Message: "no other voter is up and not drained"}
}

// ableVoters returns all voters, and those of the others that answer and have caught up.
func (m *Master) ableVoters(ctx context.Context) (voters, able []crm.NodeID, err error) {
	ctx, cancel := context.WithTimeout(ctx, memberTimeout)
	defer cancel()
	servers, _, err := m.ledger.servers()
	for _, s := range servers {
		if s.Suffrage == raft.Voter {
			voters = append(voters, nodeOf(s.ID))
		}
	}
	head := m.ledger.head()
	able = make([]crm.NodeID, len(voters))
	var asking sync.WaitGroup
	for i, n := range voters {
		if n == m.node {
			continue
		}
		asking.Go(func() {
			if a, err := m.askMaster(ctx, n); err == nil && a.Rev+voterLag >= head {
				able[i] = n
			}
		})
	}
	asking.Wait()
	return voters, slices.DeleteFunc(able, func(n crm.NodeID) bool { return n == 0 }), err
}
