package master

import (
	"context"
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// An importer submits edits of a replica that did not arrive in a session.
type importer struct {
	*base
	runOnLeader func(context.Context, operation) (operationResult, error)
}

// NodeHistory returns the sequence number of a node's last committed edit at this master, and the chain hashes after
// its recent edits.
func (im *importer) NodeHistory(n crm.NodeID) (last crm.Seq, hashes map[crm.Seq]crm.ChainHash, err error) {
	err = im.raftNode.DB().View(func(tx *store.Tx) error {
		state, _, err := tx.Node(n)
		last, hashes = state.LastSeq, map[crm.Seq]crm.ChainHash{state.LastSeq: state.LastHash}
		for back := range min(last, syncproto.MaxChainHistory) {
			if hash, known, err := syncserver.ReadChainHash(tx, n, last-back); err != nil {
				return err
			} else if known {
				hashes[last-back] = hash
			}
		}
		return err
	})
	return last, hashes, err
}

// ImportEdits commits a replica's edits as if it had pushed them, even if it has been removed. The caller must have
// verified that the replica made them. It ignores s.Incarnation and admits no disk, so the replica can connect as
// usual afterward. It returns how many edits were not simply accepted. After an error, it is safe to call again.
func (im *importer) ImportEdits(ctx context.Context, s syncserver.Submission) (inReview int, err error) {
	ctx, cancel := context.WithTimeout(ctx, 3*operationTimeout)
	defer cancel()
	for len(s.Mutations) > 0 {
		var r operationResult
		err := im.raftNode.Retry(ctx, func() (err error) {
			r, err = im.runOnLeader(ctx, operation{Op: opImport, Edits: s})
			return err
		})
		if err != nil {
			return inReview, err
		}
		s.FirstSeq, s.Mutations, inReview = s.FirstSeq+crm.Seq(r.Decided), s.Mutations[r.Decided:], inReview+r.InReview
	}
	return inReview, nil
}

// importEdits is the leader's part of ImportEdits. It commits at least one edit, or fails.
func (l *leaderHandler) importEdits(ctx context.Context, s syncserver.Submission) (r operationResult, err error) {
	status, err := l.nodeStatus(s.Node)
	if err != nil {
		return r, err
	}
	s.Incarnation, s.Imported = status.State.Incarnation, true
	reply, err := l.Submit(ctx, s)
	switch item := fmt.Sprintf("node %d", s.Node); {
	case err != nil:
		return r, err
	case reply.Frozen:
		return r, &crm.Error{Code: crm.CodeFrozen, Op: opImport, Item: item, Message: syncserver.FrozenAdvice(s.Node)}
	case len(reply.Outcomes) == 0:
		return r, &crm.Error{Code: crm.CodeStale, Op: opImport, Item: item, Message: "the node has just connected; try again"}
	}
	r.Index, r.Decided = reply.RaftIndex, len(reply.Outcomes)
	for _, o := range reply.Outcomes {
		if o.Kind != crm.Accepted {
			r.InReview++
		}
	}
	return r, nil
}
