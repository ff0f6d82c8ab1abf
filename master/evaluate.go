package master

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"runtime/debug"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

const (
	// maxMillis is the last instant an HLC can hold, in Unix milliseconds.
	maxMillis = 1<<48 - 1
	// minCorrectedOffsetMillis is the smallest clock offset that is corrected. A smaller one may be
	// measurement error.
	minCorrectedOffsetMillis = 500
)

// evaluate applies one entry to the open transaction. A rejection is reported in the result. An error
// means a store failure or a corrupt entry.
func (f *FSM) evaluate(index uint64, entry []byte) (ApplyResult, error) {
	e, err := DecodeEntry(entry)
	if err != nil {
		return ApplyResult{}, err
	}
	if s, ok := e.(StateEntry); ok {
		return ApplyResult{}, f.compareState(index, s)
	}
	f.entriesSinceCheckpoint.Add(1)
	if _, push := e.(PushEntry); !push || f.view == nil { // other entries write records without the view
		f.view = newBatchView(f.tx)
	}
	f.view.Tx = f.tx
	return f.evaluateEntry(e)
}

func (f *FSM) evaluateEntry(e Entry) (ApplyResult, error) {
	switch e := e.(type) {
	case PushEntry:
		return f.push(e)
	case AdmitEntry:
		return f.admit(e)
	case ActivateEntry:
		return ApplyResult{}, f.activate(e)
	case ReportsEntry:
		return ApplyResult{}, f.applyReports(e)
	case TrimEntry:
		_, err := syncserver.Trim(f.tx, e.Rev)
		return ApplyResult{}, err
	case FreezeEntry:
		return f.freeze(e)
	case ThawEntry:
		return f.thaw(e)
	case PolicyEntry:
		return ApplyResult{}, f.tx.SetMeta(metaPolicy, e.appendBody(nil))
	case BackupEntry:
		return f.applyBackup(e)
	case TimelineEntry:
		return f.applyTimeline(e)
	}
	panic(fmt.Sprintf("master: unhandled entry type %T", e))
}

// raiseMetaNumber sets the number under the metadata key name to n, unless it is already at least n.
func (f *FSM) raiseMetaNumber(name string, n uint64) error {
	b, err := f.tx.Meta(name)
	if err != nil || len(b) == 8 && binary.BigEndian.Uint64(b) >= n {
		return err
	}
	return f.tx.SetMeta(name, binary.BigEndian.AppendUint64(nil, n))
}

func refusalResult(code crm.Code, op string, node crm.NodeID, message string) ApplyResult {
	return ApplyResult{Err: &crm.Error{Code: code, Op: op, Item: fmt.Sprintf("node %d", node), Message: message}}
}

// push applies a batch of mutations in order, and stops at the first one that cannot be applied.
func (f *FSM) push(e PushEntry) (ApplyResult, error) {
	n, known, err := f.tx.Node(e.Node)
	if err != nil {
		return ApplyResult{}, err
	}
	if !known {
		return refusalResult(crm.CodeForbidden, "push", e.Node, "the node has never been admitted"), nil
	}
	if err := f.tx.ExpireKeys(e.ReceivedMillis); err != nil {
		return ApplyResult{}, err
	}
	before := n
	var applyResult ApplyResult
	for _, raw := range e.Mutations {
		result, refusal, err := f.pushOne(&n, e, raw)
		if err != nil {
			return ApplyResult{}, err
		}
		if applyResult.Err = refusal.Err; applyResult.Err != nil {
			break
		}
		applyResult.Results = append(applyResult.Results, result)
		if result.Gap != 0 || result.Fork || result.Fenced != 0 {
			break
		}
	}
	if n != before {
		err = f.tx.SetNode(n)
	}
	return applyResult, err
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
	case sender == nil || sender.removed:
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
	o, stored, err := f.tx.Outcome(m.Node, m.Seq)
	if !stored {
		o = crm.Outcome{Node: m.Node, Seq: m.Seq, Kind: crm.Accepted}
	}
	return MutationResult{Outcome: o, Duplicate: true}, err
}

// decideNext applies the mutation that follows n.LastSeq. It consumes the next revision regardless of the
// outcome.
func (f *FSM) decideNext(n *store.NodeState, e PushEntry, m *mutation, sender *member) (MutationResult, error) {
	env, err := sender.env(f.tx, f.cfg.Business, f.rev+1, effectiveHLC(m.HLC, e.OffsetMillis, e.ReceivedMillis, n.LastHLC))
	if err != nil {
		return MutationResult{}, err
	}
	dec, err := f.decideIdempotent(m, env, sender, e.ReceivedMillis)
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

// effectiveHLC corrects a node's timestamp by its measured clock offset, caps it at the leader's receive
// time, and keeps it strictly increasing per node.
func effectiveHLC(h crm.HLC, offsetMillis, receivedMillis int64, last crm.HLC) crm.HLC {
	if offsetMillis > -minCorrectedOffsetMillis && offsetMillis < minCorrectedOffsetMillis {
		offsetMillis = 0
	}
	offsetMillis = max(-maxMillis, min(maxMillis, offsetMillis))
	ms := max(0, min(maxMillis, h.Millis()+offsetMillis))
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
	f.cfg.Logger.Error("poison mutation crashed a master; edit rejected and stored for diagnosis", "node", m.Node, "seq", m.Seq)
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
	reviewItem := &crm.Record{Entity: crm.EntityReview, ID: idFromHash(sum), Territory: env.Home, Schema: schema.Version, Entered: env.Rev,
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

// idFromHash converts a hash into a record ID (UUIDv8, RFC 9562 §5.8).
func idFromHash(sum [sha256.Size]byte) crm.RecordID {
	id := crm.RecordID(sum[:16])
	id[6] = id[6]&0x0f | 0x80
	id[8] = id[8]&0x3f | 0x80
	return id
}

// setCells sets the cells of a record that the masters create themselves.
func setCells(r *crm.Record, values map[crm.FieldID]crm.Value) {
	for id, applyResult := range values {
		if !applyResult.IsNull() {
			r.Cells = append(r.Cells, crm.Cell{Field: id, Value: applyResult, Stamp: r.Stamp})
		}
	}
	slices.SortFunc(r.Cells, func(a, b crm.Cell) int { return cmp.Compare(a.Field, b.Field) })
}

// admit assigns the next incarnation to a node's disk.
func (f *FSM) admit(e AdmitEntry) (ApplyResult, error) {
	sender, err := f.member(e.Node)
	if err != nil {
		return ApplyResult{}, err
	}
	if sender == nil || sender.removed {
		return refusalResult(crm.CodeForbidden, "admit", e.Node, "the node is not a member of the cluster"), nil
	}
	n, _, err := f.tx.Node(e.Node)
	if err != nil {
		return ApplyResult{}, err
	}
	last, err := syncserver.ReadAdmission(f.tx, e.Node)
	if err != nil {
		return ApplyResult{}, err
	}
	duplicate := n.Incarnation > 0 && last == e.Nonce
	if !duplicate {
		if err := syncserver.EndIncarnation(f.tx, n); err != nil {
			return ApplyResult{}, err
		}
		n.Incarnation++
		f.cfg.Logger.Info("node admitted", "node", e.Node, "incarnation", n.Incarnation, "reason", e.Reason)
		if err := syncserver.SetAdmission(f.tx, e.Node, e.Nonce); err != nil {
			return ApplyResult{}, err
		}
	}
	if n.FrozenReason == "" { // a thaw admits only one disk
		if err := syncserver.SetFrozenOrThawedAt(f.tx, e.Node, 0); err != nil {
			return ApplyResult{}, err
		}
	}
	result := MutationResult{Outcome: crm.Outcome{Node: e.Node, Seq: n.LastSeq, Kind: crm.Accepted}, Duplicate: duplicate, Admitted: n.Incarnation}
	return ApplyResult{Results: []MutationResult{result}}, f.tx.SetNode(n)
}

// applyReports updates the nodes' cursors. A cursor may move backward if the node bootstraps again.
func (f *FSM) applyReports(e ReportsEntry) error {
	for _, r := range e.Reports {
		n, known, err := f.tx.Node(r.Node)
		if err != nil {
			return err
		}
		if !known {
			continue
		}
		n.Cursor, n.MinPendingSeenRev, n.LastContactMillis = r.Cursor, r.MinPendingSeenRev, max(n.LastContactMillis, r.SeenMillis)
		if err := f.tx.SetNode(n); err != nil {
			return err
		}
	}
	return nil
}
