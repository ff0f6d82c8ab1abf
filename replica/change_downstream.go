package replica

import (
	"errors"
	"maps"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
	serving "github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// errDownstreamStateMissing means that the base lacks the downstream node state that a relay needs, and
// that the upstream will not send it again.
var errDownstreamStateMissing = errors.New("the relay applied edits of downstream nodes without receiving their state")

// saveDownstream stores the downstream state in the batch: the incarnation, last sequence number and chain
// hash of each node that this relay could serve. Once one batch has carried that state, every later batch
// must carry it too. If one does not, the base discards the state, and the relay serves no node.
//
// From the first such batch on, the base also has every tombstone and move-out marker. For a territory
// that was later resent in full or in part, it has them only from the resend on.
func (c *change) saveDownstream(position) error {
	self := c.cfg.ID.Node
	_, hasStoredState, err := c.tx.Node(self)
	if err != nil {
		return err
	}
	if !c.tracksDownstream {
		if c.tracksDownstream, err = c.carriesDownstreamState(self); err != nil {
			return err
		}
	}
	if !c.tracksDownstream {
		if !hasStoredState {
			return nil
		}
		return c.tx.ClearNodes()
	}
	if !hasStoredState && c.batch.From > 0 {
		isNewRelay, err := c.becameRelay(self)
		if err != nil {
			return err
		}
		if !isNewRelay {
			return errDownstreamStateMissing
		}
	}
	if err := serving.RaiseClusterVersion(c.tx, c.protocolVersion); err != nil {
		return err
	}
	for _, n := range c.batch.Nodes {
		if err := c.tx.SetNode(store.NodeState{Node: n.Node, Incarnation: n.Incarnation, LastSeq: n.LastSeq, LastHash: n.LastHash}); err != nil {
			return err
		}
	}
	if hasStoredState {
		resent := slices.Concat(c.fullTerritories, slices.Collect(maps.Keys(c.resentBuckets)))
		return serving.RecordFullCopy(c.tx, resent, c.batch.To)
	}
	granted, err := grantsOf(c.tx, c.cfg.ID.Site)
	if err != nil {
		return err
	}
	return serving.RecordFullCopy(c.tx, granted.territories, c.batch.To)
}

// resyncDownstream resets the base, because a bootstrap includes the complete downstream state.
func (a *applier) resyncDownstream(cause error) error {
	a.cfg.Logger.Error("fetching the base again; local edits are kept", "cause", cause)
	a.cfg.Metrics.resync.WithLabelValues("downstream_state").Inc()
	return errors.Join(cause, a.repairer.resetBase())
}

// carriesDownstreamState reports whether the batch has the downstream state that a relay needs. That state
// always includes this node's own, but a node that is not yet a relay also receives its own, so the node
// record is checked too.
func (c *change) carriesDownstreamState(self crm.NodeID) (bool, error) {
	if _, present := findNodeState(c.batch, self); !present || c.cfg.Relay == nil {
		return false, nil
	}
	info, err := c.nodeAfterBatch(self)
	return info.SyncAddr != "", err
}

// findNodeState returns the state of node n in the batch, and whether the batch has it.
func findNodeState(b *syncproto.Batch, n crm.NodeID) (syncproto.NodeState, bool) {
	i := slices.IndexFunc(b.Nodes, func(s syncproto.NodeState) bool { return s.Node == n })
	if i < 0 {
		return syncproto.NodeState{}, false
	}
	return b.Nodes[i], true
}

// becameRelay reports whether this node became a relay within the batch. In that case the upstream has
// sent the downstream state from the beginning.
func (c *change) becameRelay(self crm.NodeID) (bool, error) {
	info, err := c.nodeAfterBatch(self)
	return info.ChangedRev > c.batch.From, err
}

// nodeAfterBatch returns the node's record with the batch applied. It bypasses the membership cache, which
// predates the batch.
func (c *change) nodeAfterBatch(n crm.NodeID) (serving.NodeInfo, error) {
	membership, err := new(serving.MembershipCache).At(c.tx)
	if err != nil {
		return serving.NodeInfo{}, err
	}
	return membership.Nodes[n], nil
}

// trimTombstones drops the tombstones and move-out markers that are no longer needed.
func (c *change) trimTombstones(position) error {
	if c.batch.TrimmedRev == 0 {
		return nil
	}
	n, err := serving.Trim(c.tx, c.batch.TrimmedRev)
	if n > 0 {
		c.cfg.Logger.Info("dropped tombstones and move-out markers", "up_to", c.batch.TrimmedRev, "dropped", n)
	}
	return err
}
