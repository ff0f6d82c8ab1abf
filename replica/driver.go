package replica

import (
	"context"
	"time"

	"github.com/tradepost-crm/tradepost/syncproto"
	serving "github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// The methods in this file let a caller do the work of Run step by step, as the simulator does.

// Hello returns the frame that identifies the node and reports its replication position. It first makes
// the journal consistent with the base, in case an error left only one of them updated. Send the frame
// immediately.
func (r *Replica) Hello() (*syncproto.Hello, error) { return r.handshaker.hello() }

// StartSession validates the master's reply f to the Hello h, which was sent at sentAt, and starts a
// session. Any previous session must have ended. On error, see [NeedsNewHello].
func (r *Replica) StartSession(h *syncproto.Hello, f syncproto.Frame, sentAt time.Time) (*SessionState, error) {
	return r.handshaker.startSession(h, f, sentAt)
}

// AnnounceRelayAddress writes the node's relay address to its record, or clears the address if the node is
// not a relay. It reports whether an edit was needed, and does nothing without a session. Run calls it.
func (r *Replica) AnnounceRelayAddress(ctx context.Context) (done bool, err error) {
	return r.announcer.relayAddress(ctx)
}

// AnnounceAuditHead writes the head of the node's audit log to its record, at most once per
// auditHeadInterval, and reports whether an edit was needed. Run calls it.
func (r *Replica) AnnounceAuditHead(ctx context.Context) (done bool, err error) {
	return r.announcer.auditHead(ctx)
}

// Server returns the server for downstream nodes, or nil if this node is not a relay. Run drives it.
// Without Run, the caller must forward its sessions' submissions and requests upstream; see
// [Replica.PrepareForwardedSubmission].
func (r *Replica) Server() *serving.Server {
	if r.relay == nil {
		return nil
	}
	return r.relay.server
}

// PrepareForwardedSubmission prepares a downstream node's Submission for forwarding. It adds this node's
// clock offset, because the downstream offset was measured against this node's clock.
func (r *Replica) PrepareForwardedSubmission(s serving.Submission) serving.Submission {
	return r.state.addClockOffset(s)
}

// DownstreamReports returns the progress of the downstream nodes, including idle ones, for forwarding
// upstream. Each report is returned once, and none while there is no upstream session. If the relay has
// been disconnected for too long, it also ends the downstream sessions. Run calls it at least every
// reportInterval.
func (r *Replica) DownstreamReports() []syncproto.Report {
	if r.relay == nil {
		return nil
	}
	return r.relay.takeReports()
}
