package replica

import (
	"context"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	serving "github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

const (
	// announceInterval is how often the node checks whether its own node record is up to date.
	announceInterval = 10 * time.Second
	// auditHeadInterval is the minimum time between two announcements of the audit log head. Each one is
	// replicated to every branch.
	auditHeadInterval = time.Hour
)

// An announcer keeps the node's own record up to date.
type announcer struct {
	cfg       *Config
	files     *files
	state     *state
	committer *committer
}

// An announcement is an edit of the node's own record that is made at most once per session.
type announcement struct {
	edit    func(context.Context) (done bool, err error)
	session *SessionState // the session in which the edit was made
}

// publish makes the edit unless it was already made in the given session. A failed edit is retried on the
// next call. Waiting for the next session could take weeks, and would block a relay's downstream nodes or
// a cluster upgrade.
func (a *announcement) publish(ctx context.Context, session *SessionState) error {
	if session == nil || session == a.session {
		return nil
	}
	done, err := a.edit(ctx)
	if done && err == nil {
		a.session = session
	}
	return err
}

// run keeps the node's record up to date. It announces the relay address and the protocol version
// at most once per session, so that an edit which the masters reject is not repeated endlessly. It
// announces the audit log head periodically.
func (an *announcer) run(ctx context.Context) error {
	tick := time.NewTicker(announceInterval)
	defer tick.Stop()
	address, version := announcement{edit: an.relayAddress}, announcement{edit: an.protocol}
	var auditHeadAnnouncedAt time.Time
	for {
		session := an.state.currentLink().sessionState
		if err := address.publish(ctx, session); err != nil {
			an.cfg.Logger.Warn("failed to announce the relay address", "error", err)
		}
		if err := version.publish(ctx, session); err != nil {
			an.cfg.Logger.Warn("failed to announce the protocol version", "error", err)
		}
		if now := an.cfg.Now(); now.Sub(auditHeadAnnouncedAt).Abs() >= auditHeadInterval {
			done, err := an.auditHead(ctx)
			if err != nil {
				an.cfg.Logger.Warn("failed to announce the audit log head", "error", err)
			}
			if done || err != nil {
				auditHeadAnnouncedAt = now
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

// relayAddress implements [Replica.AnnounceRelayAddress].
func (an *announcer) relayAddress(ctx context.Context) (done bool, err error) {
	self, err := an.ownNode()
	want := ""
	if an.cfg.Relay != nil {
		want = an.cfg.Relay.Address
	}
	if err != nil || !self.Active || self.SyncAddr == want {
		return false, err
	}
	an.cfg.Logger.Info("announcing the relay address", "address", want)
	return true, an.commitAnnouncement(ctx, self, crm.NodeSyncAddr, crm.TextValue(want))
}

// protocol writes the newest protocol version that the node supports to its record, and reports
// whether an edit was needed.
func (an *announcer) protocol(ctx context.Context) (done bool, err error) {
	self, err := an.ownNode()
	if err != nil || !self.Active || self.MaxProtocol == an.cfg.Protocol {
		return false, err
	}
	return true, an.commitAnnouncement(ctx, self, crm.NodeProtocol, crm.IntegerValue(int64(an.cfg.Protocol)))
}

// auditHead implements [Replica.AnnounceAuditHead].
func (an *announcer) auditHead(ctx context.Context) (done bool, err error) {
	if an.cfg.AuditHead == nil {
		return false, nil
	}
	self, err := an.ownNode()
	head := an.cfg.AuditHead()
	if err != nil || !self.Active || self.AuditHead == head || an.cfg.Now().Sub(self.AuditReportedAt).Abs() < auditHeadInterval {
		return false, err
	}
	return true, an.commitAnnouncement(ctx, self, crm.NodeAuditHead, crm.TextValue(head))
}

// ownNode returns the local copy of this node's record. Active is false unless the node has a session.
func (an *announcer) ownNode() (self serving.NodeInfo, err error) {
	if !an.state.connected() || an.state.ready() != nil {
		return self, nil
	}
	membership, err := an.files.membership()
	if err == nil {
		self = membership.Nodes[an.cfg.ID.Node]
	}
	return self, err
}

func (an *announcer) commitAnnouncement(ctx context.Context, self serving.NodeInfo, f crm.FieldID, v crm.Value) error {
	op := crm.Op{
		Kind:        crm.OpPatch,
		Entity:      crm.EntityNode,
		Record:      self.Record,
		BaseVersion: self.RecordVersion,
		Cells:       []crm.Input{{Field: f, Value: v}},
	}
	receipt, err := an.committer.commit(ctx, crm.Request{Actor: "cluster", Intent: "node.announce", Ops: []crm.Op{op}}, nil)
	if err != nil {
		return err
	}
	an.state.recordAnnouncement(receipt.Seq)
	return nil
}
