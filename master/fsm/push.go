package fsm

import (
	"crypto/sha256"
	"fmt"
	"runtime/debug"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// push applies a batch of mutations in order, and stops at the first one that cannot be applied.
func (f *FSM) push(e PushEntry) (ApplyResult, error) {
	n, known, err := f.tx.Node(e.Node)
	if err != nil {
		return ApplyResult{}, err
	}
	if n.Node = e.Node; !known && !e.Imported { // a restored backup can predate the admission
		return refusalResult(crm.CodeForbidden, "push", e.Node, "the node has never been admitted"), nil
	}
	if err := f.tx.ExpireKeys(e.ReceivedMillis); err != nil {
		return ApplyResult{}, err
	}
	before := n
	var pushed ApplyResult
	for _, raw := range e.Mutations {
		result, refusal, err := f.pushOne(&n, e, raw)
		if err != nil {
			return ApplyResult{}, err
		}
		if pushed.Err = refusal.Err; pushed.Err != nil {
			break
		}
		pushed.Results = append(pushed.Results, result)
		if result.Gap != 0 || result.Fork || result.Fenced != 0 {
			break
		}
	}
	if n != before {
		err = f.tx.SetNode(n)
	}
	if err == nil && n.LastSeq > before.LastSeq {
		err = f.tagRev(e.ReceivedMillis, n.LastHash[:])
	}
	isHandshake := len(e.Mutations) == 0 && e.Incarnation == n.Incarnation
	if err == nil && (isHandshake || n.LastSeq > before.LastSeq) { // a duplicate describes an older outbox
		err = f.advanceUpload(n, e)
	}
	return pushed, err
}

// advanceUpload records how much of the node's outbox is still to come. It writes nothing for a node that keeps up.
func (f *FSM) advanceUpload(n store.NodeState, e PushEntry) error {
	before, err := syncserver.ReadUpload(f.tx, n.Node)
	if after := before.Next(n.LastSeq, e.OutboxEnd, f.rev, e.ReceivedMillis); err == nil && after != before {
		return syncserver.SetUpload(f.tx, n.Node, after)
	}
	return err
}

// pushOne validates and applies one mutation, and advances n. The ApplyResult holds the error if the
// mutation is invalid or its node is not a member.
func (f *FSM) pushOne(n *store.NodeState, e PushEntry, raw []byte) (MutationResult, ApplyResult, error) {
	sender, err := f.member(e.Node)
	if err != nil {
		return MutationResult{}, ApplyResult{}, err
	}
	m, err := readMutation(raw)
	switch {
	case sender == nil || sender.removed && !e.Imported:
		return MutationResult{}, refusalResult(crm.CodeForbidden, "push", e.Node, "the node is not a member of the cluster"), nil
	case err != nil:
		return MutationResult{}, refusalResult(crm.CodeInvalid, "push", e.Node, err.Error()), nil
	case m.Node != e.Node || m.Seq == 0:
		message := fmt.Sprintf("the node pushed an invalid edit (seq %d, node %d)", m.Seq, m.Node)
		return MutationResult{}, refusalResult(crm.CodeInvalid, "push", e.Node, message), nil
	}
	result, err := f.checkAndDecide(n, e, m, sender)
	return result, ApplyResult{}, err
}

// checkAndDecide applies m if it extends the node's hash chain. Its sequence number may skip ahead,
// because a disk that renumbered its edits leaves the old numbers unused.
func (f *FSM) checkAndDecide(n *store.NodeState, e PushEntry, m *mutation, sender *member) (MutationResult, error) {
	result := MutationResult{Outcome: crm.Outcome{Node: m.Node, Seq: m.Seq}}
	switch {
	case e.Incarnation != n.Incarnation:
		result.Fenced = n.Incarnation
		return result, nil
	case n.FrozenReason != "":
		result.Fork = true
		return result, nil
	case m.Seq <= n.LastSeq:
		return f.checkDuplicate(n, m, e.ReceivedMillis)
	case m.Seq > n.LastSeq+1 && e.Imported && sender.removed: // a removed node cannot send the edits in between
	case m.Seq > n.LastSeq+1 && m.Prev != n.LastHash:
		result.Gap = n.LastSeq + 1
		return result, nil
	case m.Prev != n.LastHash:
		return f.freezeOnFork(n, m, e.ReceivedMillis)
	}
	return f.decideNext(n, e, m, sender)
}

// checkDuplicate distinguishes a resent mutation from a different one with the same sequence number by
// comparing chain hashes. A mutation whose chain hash is no longer stored is assumed to be a duplicate. If it
// was actually a fork, the fork is detected once the node pushes a sequence number at or above n.LastSeq.
func (f *FSM) checkDuplicate(n *store.NodeState, m *mutation, atMillis int64) (MutationResult, error) {
	hash, known := n.LastHash, true
	if m.Seq < n.LastSeq {
		var err error
		if hash, known, err = syncserver.ReadChainHash(f.tx, m.Node, m.Seq); err != nil {
			return MutationResult{}, err
		}
	}
	if known && m.chainHash != hash {
		return f.freezeOnFork(n, m, atMillis)
	}
	o, err := f.outcome(m.Node, m.Seq)
	return MutationResult{Outcome: o, Duplicate: true}, err
}

// outcome returns the outcome of a decided mutation. That of an accepted one is not stored.
func (f *FSM) outcome(node crm.NodeID, seq crm.Seq) (crm.Outcome, error) {
	o, stored, err := f.tx.Outcome(node, seq)
	if !stored {
		o = crm.Outcome{Node: node, Seq: seq, Kind: crm.Accepted}
	}
	return o, err
}

// decideNext applies the mutation that follows n.LastSeq. It consumes the next revision regardless of the
// outcome.
func (f *FSM) decideNext(n *store.NodeState, e PushEntry, m *mutation, sender *member) (MutationResult, error) {
	env, err := sender.env(f.tx, f.cfg.Business, f.rev+1, effectiveHLC(m.HLC, e.OffsetMillis, e.ReceivedMillis, n.LastHLC))
	if err != nil {
		return MutationResult{}, err
	}
	env.Received = crm.NewHLC(e.ReceivedMillis)
	dec := crm.Decision{Outcome: crm.Outcome{Node: m.Node, Seq: m.Seq, Rev: env.Rev, Kind: crm.Accepted}}
	obsolete, err := f.isObsoleteStatus(m, sender)
	if err == nil && !obsolete {
		dec, err = f.decideOnce(m, env, sender, e.ReceivedMillis)
	}
	if err != nil {
		return MutationResult{}, err
	}
	if err := logEvents(f.view, m.Mutation, env, dec); err != nil {
		return MutationResult{}, err
	}
	if err := f.writeDecision(dec); err != nil {
		return MutationResult{}, err
	}
	f.rev = env.Rev
	n.LastSeq, n.LastHash, n.LastHLC = m.Seq, m.chainHash, env.HLC
	if observe := f.cfg.Observe.Outcome; observe != nil {
		observe(dec.Outcome, time.UnixMilli(e.ReceivedMillis))
	}
	return MutationResult{Outcome: dec.Outcome}, syncserver.SetChainHash(f.tx, m.Node, m.Seq, n.LastHash)
}

// isObsoleteStatus reports whether m is a lost node's update of the node record that the restore has lost. Another node
// of the site may have that record's ID now. Such an update has no effect, and leaves nothing to review.
func (f *FSM) isObsoleteStatus(m *mutation, sender *member) (bool, error) {
	if !sender.lost || len(m.Ops) != 1 || m.Ops[0].Entity != crm.EntityNode || m.Ops[0].Kind != crm.OpPatch {
		return false, nil
	}
	node, err := f.view.Record(crm.EntityNode, m.Ops[0].Record)
	return node == nil || crm.NodeID(node.Value(crm.NodeNumber).Int()) != m.Node, err
}

// effectiveHLC corrects a node's timestamp by its measured clock offset, caps it at the leader's receive
// time, and keeps it strictly increasing per node. A time that is ahead by more than crm.MaxClockError comes from a clock
// that has been corrected since, and is ignored.
func effectiveHLC(h crm.HLC, offsetMillis, receivedMillis int64, last crm.HLC) crm.HLC {
	if offsetMillis > -minCorrectedOffsetMillis && offsetMillis < minCorrectedOffsetMillis {
		offsetMillis = 0
	}
	offsetMillis = max(-MaxMillis, min(MaxMillis, offsetMillis))
	ms := max(0, min(MaxMillis, h.Millis()+offsetMillis))
	switch latest := receivedMillis + crm.MaxClockError.Milliseconds(); {
	case last.Millis() > latest: // a leader's clock was ahead
		last = 0
	case ms > latest && last != 0: // with the receive time, this and all later offline edits would win their conflicts
		return last + 1
	}
	return max(min(crm.NewHLC(ms)|h&0xffff, crm.NewHLC(receivedMillis)), last+1)
}

func (f *FSM) writeDecision(dec crm.Decision) error {
	for _, r := range dec.Writes {
		if err := f.view.Put(r); err != nil {
			return fmt.Errorf("write record %s: %w", r.ID, err)
		}
		if r.Entity == crm.EntityNode || r.Entity == crm.EntitySite || r.Entity == crm.EntityTerritory {
			f.directory = nil
		}
	}
	for _, r := range dec.Refused {
		if err := f.tx.SetRefused(r.Record, r.ReviewItem); err != nil {
			return err
		}
	}
	if err := putNumbers(f.tx, dec.Numbers); err != nil {
		return err
	}
	if dec.Outcome.Kind == crm.Accepted {
		return nil
	}
	return f.tx.PutOutcome(dec.Outcome)
}

// safeDecide turns a panic into a rejection, so that a bug neither blocks the node's outbox nor crashes
// every master that replays the log. The mutation's bytes are stored for diagnosis.
func (f *FSM) safeDecide(m *mutation, env decide.Env) (dec crm.Decision, err error) {
	defer func() {
		panicValue := recover()
		if panicValue == nil {
			return
		}
		f.cfg.Logger.Error("decision panicked; edit rejected and stored for diagnosis",
			"node", m.Node, "seq", m.Seq, "panic", panicValue, "stack", string(debug.Stack()))
		if f.cfg.Observe.Panicked != nil {
			f.cfg.Observe.Panicked(m.Node, m.Seq, panicValue)
		}
		const message = "the edit could not be processed because of an internal error; its content is kept at head office"
		dec = rejectionDecision(f.tx.Schema(), m.Mutation, env, crm.CodeInternal, message)
		err = f.tx.SetMeta(poisonKey(m.Node, m.Seq), m.raw)
	}()
	switch {
	case m.poison:
		return f.rejectPoison(m, env)
	case m.redacted != nil:
		return decide.DecideRedacted(f.tx, *m.redacted, env)
	}
	return f.decide(f.view, m.Mutation, env)
}

// rejectPoison rejects a mutation that crashed a master's process, and stores its bytes.
func (f *FSM) rejectPoison(m *mutation, env decide.Env) (crm.Decision, error) {
	f.cfg.Logger.Error("poison mutation crashed a master; edit rejected and stored for diagnosis", "peer", m.Node, "seq", m.Seq)
	if f.cfg.Observe.Panicked != nil {
		f.cfg.Observe.Panicked(m.Node, m.Seq, crm.CodePoison)
	}
	if err := f.tx.SetMeta(poisonKey(m.Node, m.Seq), m.raw); err != nil {
		return crm.Decision{}, err
	}
	if m.opaque {
		return rejectionDecision(f.tx.Schema(), m.Mutation, env, crm.CodePoison, decide.PoisonMessage), nil
	}
	return decide.DecidePoison(f.tx, m.Mutation, env)
}

func poisonKey(n crm.NodeID, s crm.Seq) string { return fmt.Sprintf("poison/%d/%d", n, s) }

// rejectionDecision builds a decision that rejects m and creates a review item, without calling
// decide.Decide.
func rejectionDecision(schema *crm.Schema, m *crm.Mutation, env decide.Env, code crm.Code, message string) crm.Decision {
	sum := sha256.Sum256(fmt.Appendf(nil, "tradepost rejection v1 %d %d", m.Node, m.Seq))
	reviewItem := &crm.Record{Entity: crm.EntityReview, ID: IDFromHash(sum), Territory: env.Home, Schema: schema.Version, Entered: env.Rev,
		Stamp: crm.Stamp{Rev: env.Rev, HLC: env.HLC, Node: m.Node, Seq: m.Seq, Actor: m.Actor}}
	setCells(reviewItem, map[crm.FieldID]crm.Value{
		crm.FieldCreatedAt: crm.InstantMillis(env.HLC.Millis()), crm.FieldCreatedBy: crm.TextValue(m.Actor),
		crm.ReviewKind: crm.ChoiceValue("rejected"), crm.ReviewStatus: crm.ChoiceValue("open"),
		crm.ReviewCode: crm.TextValue(string(code)), crm.ReviewMessage: crm.TextValue(message),
		crm.ReviewNode: crm.IntegerValue(int64(m.Node)), crm.ReviewSeq: crm.IntegerValue(int64(m.Seq)),
		crm.ReviewActor: crm.TextValue(m.Actor), crm.ReviewIntent: crm.TextValue(m.Intent),
	})
	outcome := crm.Outcome{Node: m.Node, Seq: m.Seq, Rev: env.Rev, Kind: crm.Rejected, Code: code, Message: message}
	dec := crm.Decision{Writes: []*crm.Record{reviewItem}, Outcome: outcome}
	for _, op := range m.Ops {
		if op.Kind.MayCreate() {
			dec.Refused = append(dec.Refused, crm.Refusal{Record: op.Ref(), ReviewItem: reviewItem.ID})
		}
	}
	return dec
}
