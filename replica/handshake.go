package replica

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/replica/internal/upstream"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// A handshaker starts sessions. It reports the node's history to the masters and reconciles it with theirs, after a
// restore or a rollback on either side. It uses no connection.
type handshaker struct {
	cfg                  *Config
	files                *files
	state                *state
	repairer             *repairer
	outbox               *outbox
	applier              *applier
	selector             *upstream.Selector
	wake                 wakeups
	disconnectDownstream func(reason string)

	forkSeq atomic.Uint64 // Seq at which the next Hello must report a fork; 0 if none
}

// errRetryHandshake ends a handshake that changed the state which the node reports in Hello.
var errRetryHandshake = errors.New("the handshake must be repeated")

// hello implements [Replica.Hello].
func (hs *handshaker) hello() (*syncproto.Hello, error) {
	if err := errors.Join(hs.files.journal.RecoverSync(), hs.files.base.RecoverSync()); err != nil {
		return nil, err // the position to report may not be durable
	}
	if err := hs.outbox.reconcile(); err != nil {
		return nil, err
	}
	hs.applier.reportLosses()
	if err := hs.repairer.journalErr(); err != nil && hs.files.barrier.switchBlocked.Load() {
		return nil, fmt.Errorf("cannot switch to the restored masters' timeline: %w", err) // batches from the restored masters could not be saved
	}
	h := &syncproto.Hello{ProtoMin: syncproto.MinVersion, ProtoMax: hs.cfg.Protocol, Cluster: hs.cfg.ID.Cluster, Node: hs.cfg.ID.Node}
	err := hs.files.journal.View(func(j *store.JournalTx) error {
		return hs.files.base.View(func(tx *store.Tx) error {
			id, err := j.Identity()
			if err != nil {
				return err
			}
			p, err := readPosition(tx)
			if err == nil {
				h.Resend, err = territoriesToResend(tx, p)
			}
			if err == nil {
				h.Staged, err = readCheckpoint(tx)
			}
			if err == nil && !p.isSwitching() { // otherwise the tag is not that of the cursor
				h.CursorTag, err = syncserver.ReadRevTag(tx)
			}
			h.Incarnation, h.NextSeq, h.Chain = id.Incarnation, id.NextSeq, id.Chain
			err = errors.Join(err, hs.truncateHelloAtFork(j, &id, h))
			h.Timeline, h.Cursor, h.SchemaVersion = p.timeline, p.rev, tx.Schema().Version
			h.Bootstrap = p.rev == 0 && !p.hasStaged()
			return err
		})
	})
	h.MinPendingSeenRev = hs.outbox.lowestSeenRev()
	h.Sent = hs.cfg.Now().UnixMilli()
	return h, err
}

// truncateHelloAtFork makes h report the local history only up to forkSeq, if that is set, and then clears
// forkSeq. The previous handshake sets it if the masters' last edit from this node differs from the local
// edit with the same Seq, and the node also has later edits. The masters can detect such a fork only if the
// Hello reports the chain hash at that Seq.
func (hs *handshaker) truncateHelloAtFork(j *store.JournalTx, id *store.Identity, h *syncproto.Hello) error {
	forkSeq := crm.Seq(hs.forkSeq.Swap(0))
	if forkSeq == 0 {
		return nil
	}
	hash, known, err := chainAt(j, id, forkSeq)
	if known {
		h.NextSeq, h.Chain = forkSeq+1, hash
	}
	return err
}

// territoriesToResend returns the territories to request in full. During a timeline switch that is all of
// them. Otherwise it is those whose full resend was interrupted, because the next upstream might send only
// their changes.
func territoriesToResend(tx *store.Tx, p position) ([]crm.TerritoryID, error) {
	if p.rev == 0 && !p.isSwitching() {
		return nil, nil
	}
	staged, err := stagedFullTerritories(tx)
	if err != nil || !p.isSwitching() {
		return staged, err
	}
	held, err := allTerritories(tx)
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(held, staged)))), err
}

// refusalError returns the error for a frame that rejects a handshake or ends a session.
func refusalError(f syncproto.Frame) error {
	switch f := f.(type) {
	case *syncproto.Refused:
		return &refusedError{&crm.Error{Code: f.Code, Op: "connect", Message: f.Message}}
	case *syncproto.Fenced:
		return &crm.Error{Code: crm.CodeFenced, Op: "connect",
			Message: fmt.Sprintf("this node is fenced; the masters are at incarnation %d: %s", f.Incarnation, f.Reason)}
	case *syncproto.Frozen:
		return &crm.Error{Code: crm.CodeFrozen, Op: "connect", Message: "the masters do not accept edits from this node: " + f.Reason}
	case *syncproto.Busy:
		return &crm.Error{Code: crm.CodeUnavailable, Op: "connect", Message: "the master is busy: " + f.Reason}
	}
	return &crm.Error{Code: syncproto.CodeFrame, Op: "connect", Message: fmt.Sprintf("unexpected %s frame", f.Kind())}
}

// A refusedError is the error from a master's Refused frame.
type refusedError struct{ cause *crm.Error }

func (r *refusedError) Error() string { return r.cause.Error() }
func (r *refusedError) Unwrap() error { return r.cause }

// reconcileHistory compares the masters' history of this node with the local files, and repairs
// differences caused by a restore on either side.
func (hs *handshaker) reconcileHistory(h *syncproto.Hello, w *syncproto.Welcome) error {
	if err := hs.checkTimeline(h, w); err != nil {
		return err
	}
	if cause := hs.repairer.baseCorruption(); cause != "" && h.Cursor > 0 {
		hs.cfg.Logger.Error("base.db is corrupt; fetching it again and keeping local edits", "cause", cause)
		return errors.Join(errRetryHandshake, hs.repairer.resetBase())
	}
	var renumbered *renumbering
	err := hs.files.journal.Update(func(j *store.JournalTx) error {
		id, err := j.Identity()
		if err != nil {
			return err
		}
		if renumbered, err = hs.compareHistory(j, &id, h, w); err != nil {
			return err
		}
		if renumbered != nil {
			id.Incarnation = 0      // request a new incarnation for the new sequence numbers
			if renumbered.trimmed { // the disk was not rolled back, so its number series continue
				return j.SetIdentity(id)
			}
			return errors.Join(j.SetIdentity(id), renameIssuer(j, id, w.Incarnation))
		}
		id.Incarnation, id.Timeline = w.Incarnation, w.Timeline
		if err := hs.repairer.tolerateCorruption(hs.pruneTail(j, w)); err != nil {
			return err
		}
		return j.SetIdentity(id)
	})
	if renumbered != nil && (err == nil || crm.CodeOf(err) == crm.CodeUnsynced) { // an unsynced write is already visible
		hs.publishRenumbering(renumbered)
		hs.files.historyVersion.Add(1)
		hs.files.markOverlayStale()
	}
	if err != nil || renumbered == nil {
		return err
	}
	if err := hs.files.rebuildOverlay(); err != nil {
		return err
	}
	return errRetryHandshake
}

// compareHistory compares this node's edits with the masters' record of them. If the local history
// continues theirs, it does nothing. If the disk is an old copy, or an admin chose it with
// `tradepost node thaw`, it renumbers the unsent edits and returns the renumbering. A fork is reported to the
// masters in the next Hello.
func (hs *handshaker) compareHistory(j *store.JournalTx, id *store.Identity, h *syncproto.Hello, w *syncproto.Welcome) (*renumbering, error) {
	if w.LastSeq >= id.NextSeq || hs.state.isJournalRolledBack() {
		return renumber(j, id, w, hs.state.position())
	}
	if w.LastSeq == 0 {
		return hs.closeGap(j, id, w)
	}
	hash, known, err := chainAt(j, id, w.LastSeq)
	if crm.CodeOf(err) == crm.CodeCorrupt && w.Incarnation == h.Incarnation {
		return nil, hs.repairer.tolerateCorruption(err) // the masters verify the hash against the next edit
	}
	if err != nil {
		return nil, err
	}
	if !known || hash == w.LastHash {
		return hs.closeGap(j, id, w)
	}
	hasLaterEdits := w.LastSeq+1 < id.NextSeq
	switch {
	case w.Incarnation != h.Incarnation:
		return renumber(j, id, w, hs.state.position())
	case hasLaterEdits && h.NextSeq != w.LastSeq+1: // the masters could not detect the fork from this Hello
		hs.forkSeq.Store(uint64(w.LastSeq))
		return nil, errRetryHandshake
	}
	message := fmt.Sprintf("edit %d on this disk differs from the masters' edit with that number "+
		"because the disk was rolled back or copied; an admin must choose which history to keep", w.LastSeq)
	return nil, &crm.Error{Code: crm.CodeFrozen, Op: "connect", Item: fmt.Sprintf("node %d", id.Node), Message: message}
}

// closeGap renumbers the edits that the masters lack, if this disk does not have the ones that precede them. Those
// belong to another copy of the disk, or were trimmed because a later backup than the restored one had them.
func (hs *handshaker) closeGap(j *store.JournalTx, id *store.Identity, w *syncproto.Welcome) (*renumbering, error) {
	next, broken, err := chainBreak(j, id, w)
	if !broken || err != nil {
		return nil, hs.repairer.tolerateCorruption(err)
	}
	gapStart, err := getNumber(j, metaGapBefore(next))
	switch at := hs.state.position(); {
	case err != nil:
		return nil, hs.repairer.tolerateCorruption(err)
	case gapStart != 0 && crm.Seq(gapStart) <= w.LastSeq+1:
		return renumberFrom(j, id, w, at, w.LastSeq+1)
	case at.isSwitching(): // otherwise the base has nothing to save, and only the later backup has the trimmed edits
		return skipTrimmed(j, id, w, at)
	}
	return nil, nil
}

// chainAt returns the chain hash after the local mutation seq, and whether it is known.
func chainAt(j *store.JournalTx, id *store.Identity, seq crm.Seq) (crm.ChainHash, bool, error) {
	if seq+1 == id.NextSeq {
		return id.Chain, true, nil
	}
	e, where, err := j.Entry(seq)
	return e.Chain, where != store.Nowhere, err
}

// recordWelcome records the start of a session and the state reported in its Welcome.
func (hs *handshaker) recordWelcome(s *SessionState, w *syncproto.Welcome, sentAt time.Time) {
	offset, rtt := syncproto.Offset(w.HelloSent, w.Received, w.Sent, hs.cfg.Now().UnixMilli())
	hs.state.setTimeline(w.Timeline)
	hs.state.updateLink(func(l *link) {
		l.sessionState, l.lastError, l.backupRev, l.protocolVersion = s, nil, w.BackupRev, w.Proto
		if lineage, err := lineageOf(w); err == nil {
			l.lineage = lineage
		}
		l.masters = w.Masters
		l.heads, l.transfer.ackedSeq = nil, w.LastSeq
	})
	s.recordUpstream(w.Head, sentAt, w.AgeMillis, offset, rtt)
	notify(hs.wake.maintain) // the tail may have been trimmed
}

// NeedsNewHello reports whether an error from StartSession means that the node's state changed, and that
// it must send a new Hello on a new connection.
func NeedsNewHello(err error) bool { return errors.Is(err, errRetryHandshake) }

// startSession implements [Replica.StartSession].
func (hs *handshaker) startSession(h *syncproto.Hello, f syncproto.Frame, sentAt time.Time) (*SessionState, error) {
	w, ok := f.(*syncproto.Welcome)
	if !ok {
		return nil, hs.handleRefusal(f)
	}
	if w.Proto < h.ProtoMin || w.Proto > h.ProtoMax {
		message := fmt.Sprintf("the master uses protocol version %d, but this node supports %d to %d",
			w.Proto, h.ProtoMin, h.ProtoMax)
		return nil, &crm.Error{Code: syncproto.CodeVersion, Op: "connect", Message: message}
	}
	if err := hs.cfg.Metrics.countRejectedFrame(validateWelcome(h, w)); err != nil {
		return nil, err
	}
	if err := hs.reconcileHistory(h, w); err != nil {
		return nil, err
	}
	if err := hs.clearRemoved(); err != nil {
		return nil, err
	}
	now := hs.cfg.Now()
	if hs.cfg.ObserveClock(syncproto.Offset(w.HelloSent, w.Received, w.Sent, now.UnixMilli())) {
		return nil, errRetryHandshake // or the upstream would shift the pending edits by the old offset
	}
	s := &SessionState{
		cfg: hs.cfg, state: hs.state, selector: hs.selector, handshaker: hs, wake: hs.wake,
		pull:         pull{applier: hs.applier, protocolVersion: w.Proto, writtenAt: now},
		requests:     newRequests(),
		lastReceived: now,
	}
	s.sender = newSender(&s.pull, w, now)
	hs.state.updateLink(func(l *link) { s.pull.repairs = l.repairs.resume(h.Staged) })
	hs.recordWelcome(s, w, sentAt)
	return s, nil
}

// handleRefusal returns the error for a frame that rejects a handshake or ends a session. If the node was
// removed from the cluster, it records that.
func (hs *handshaker) handleRefusal(f syncproto.Frame) error {
	err := refusalError(f)
	if crm.CodeOf(err) != crm.CodeRemoved || hs.state.isRemoved() {
		return err
	}
	return errors.Join(err, hs.markRemoved())
}
