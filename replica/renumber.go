package replica

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"iter"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// renumber moves the edits made on a rolled-back disk after the edits that the masters already have from
// this node.
//
// Each unsent mutation gets the next Seq after w.LastSeq and is chained to the previous one. There are
// four special cases:
//
//   - A Seq that this disk has already assigned is never reused. If the disk is ahead of the masters, the
//     numbers in between are skipped.
//   - The outbox of a disk copy may hold mutations that were sent after the copy was made. The masters'
//     chain hashes identify them; they keep their numbers, and the feed confirms them. If the hashes are
//     missing or do not go back far enough, all mutations are resent, because a repeated edit is visible
//     and a lost one is not. So are those that another copy renumbered; the masters recognize their Original.
//   - If two disks had sessions at the same time, a batch may have reported a Seq as decided that belonged
//     to the other disk. This disk's mutation with that Seq is in the tail and becomes pending again.
//   - During a timeline switch the base still shows edits that the restored masters lost. They are resent,
//     but stay in the tail until the switch completes.
func renumber(j *store.JournalTx, id *store.Identity, w *syncproto.Welcome, at position) (*renumbering, error) {
	firstUnsent, err := firstUnsentSeq(j, id, w)
	if err != nil {
		return nil, err
	}
	return renumberFrom(j, id, w, at, firstUnsent)
}

// renumberFrom is renumber for a known result of firstUnsentSeq.
func renumberFrom(
	j *store.JournalTx, id *store.Identity, w *syncproto.Welcome, at position, firstUnsent crm.Seq,
) (_ *renumbering, err error) {
	var lostEdits []unsentEdit
	if at.isSwitching() {
		lostEdits, err = lostInRestore(j, id.Node, firstUnsent, at.rev)
	} else if firstUnsent > 0 {
		_, err = j.MoveBackToOutbox(firstUnsent - 1)
	}
	if err != nil {
		return nil, err
	}
	renumbered, alreadySent, err := takeUnsent(j, id.Node, firstUnsent)
	if err != nil {
		return nil, err
	}
	renumbered = append(lostEdits, renumbered...)
	next, chain := max(w.LastSeq+1, id.NextSeq), w.LastHash
	firstSkipped := id.NextSeq
	if len(renumbered) > 0 {
		firstSkipped = renumbered[0].Seq
	}
	if err := recordGap(j, firstSkipped, next); err != nil {
		return nil, err
	}
	missing := crm.SeqRange{First: max(firstUnsent, 1), Last: w.LastSeq}
	if err := recordMissing(j, missing, at.decidedSeq); err != nil {
		return nil, err
	}
	out := &renumbering{oldLastSeq: id.NextSeq - 1, mastersLastSeq: w.LastSeq, alreadySent: alreadySent, newSeqs: map[crm.Seq]crm.Seq{}}
	s := seqMapper{newSeqs: out.newSeqs, lastSharedSeq: max(firstUnsent, 1) - 1, created: map[crm.RecordRef]bool{}}
	for i, m := range renumbered {
		out.newSeqs[m.Seq] = next + crm.Seq(i)
		s.trackCreatedRecords(&m.Mutation)
	}
	for i := range renumbered {
		renumbered[i].Gap = renumbered[i].Gap.Extend(missing)
		if chain, err = appendRenumbered(j, &renumbered[i], s, chain); err != nil {
			return nil, err
		}
	}
	if len(lostEdits) > 0 {
		if _, err := j.Confirm(next+crm.Seq(len(lostEdits))-1, unknownRev); err != nil {
			return nil, err
		}
	}
	id.NextSeq, id.Chain = next+crm.Seq(len(renumbered)), chain
	out.newLastSeq = id.NextSeq - 1
	return out, nil
}

// metaGapBefore returns the journal key of the first Seq that renumbering skipped before next: 8 bytes. The numbers
// in such a gap are unused, or belong to another copy of the disk.
func metaGapBefore(next crm.Seq) string { return fmt.Sprintf("replica/gap/%d", next) }

// recordGap records that this disk has no mutations from first up to, but not including, next.
func recordGap(j *store.JournalTx, first, next crm.Seq) error {
	adjacent, err := getNumber(j, metaGapBefore(first))
	if err != nil {
		return err
	}
	return setNumber(j, metaGapBefore(next), cmp.Or(adjacent, uint64(first)))
}

// skipTrimmed renumbers the edits that follow trimmed ones. The switch of timeline saves copies of the records, from
// which an admin recovers the trimmed edits.
func skipTrimmed(j *store.JournalTx, id *store.Identity, w *syncproto.Welcome, at position) (*renumbering, error) {
	id.NextSeq++ // if a backup with all the old edits is restored later, the unused number distinguishes the gap from a fork
	next := id.NextSeq
	renumbered, err := renumberFrom(j, id, w, at, w.LastSeq+1)
	if err != nil {
		return nil, err
	}
	renumbered.trimmed = true
	return renumbered, recordGap(j, w.LastSeq+1, next)
}

// chainBreak returns the journal's first Seq after the masters' last, and whether mutations are missing between them.
func chainBreak(j *store.JournalTx, id *store.Identity, w *syncproto.Welcome) (next crm.Seq, broken bool, _ error) {
	e, found, err := entryAfter(j, w.LastSeq)
	next, chained := id.NextSeq, id.Chain == w.LastHash
	if found {
		next, chained = e.Seq, follows(e, id.Node, w.LastHash)
	}
	return next, !chained && next != w.LastSeq+1, err
}

// entryAfter returns the first entry of the journal after seq.
func entryAfter(j *store.JournalTx, seq crm.Seq) (_ store.Entry, found bool, _ error) {
	for _, entries := range []iter.Seq2[store.Entry, error]{j.Tail(seq), j.Outbox(seq)} {
		for e, err := range entries {
			return e, err == nil, err
		}
	}
	return store.Entry{}, false, nil
}

// Journal keys of the range of this node's Seqs that the masters had from another copy of the disk at the time of
// renumbering: 8 bytes each.
const (
	metaDiverged   = "replica/diverged"   // the first
	metaRenumbered = "replica/renumbered" // the last
)

// recordMissing stores that range. It extends the range of an earlier renumbering that the base has not passed.
func recordMissing(j *store.JournalTx, missing crm.SeqRange, decided crm.Seq) error {
	earlier, err := readMissing(j)
	if err != nil {
		return err
	}
	if decided < earlier.Last {
		missing.First = min(missing.First, earlier.First)
	}
	if err := setNumber(j, metaDiverged, uint64(missing.First)); err != nil {
		return err
	}
	return setNumber(j, metaRenumbered, uint64(missing.Last))
}

func readMissing(j *store.JournalTx) (crm.SeqRange, error) {
	last, err := getNumber(j, metaRenumbered)
	if err != nil || last == 0 {
		return crm.SeqRange{}, err
	}
	first, err := getNumber(j, metaDiverged)
	return crm.SeqRange{First: crm.Seq(first), Last: crm.Seq(last)}, err
}

// missingOwnEdits returns the range of the last renumbering until the base has passed it, and then zero. Until then,
// the masters may have edits from this node that are neither in the base nor pending. A record version that includes
// this node's Seq would wrongly claim that the reader saw them.
func missingOwnEdits(j *store.JournalTx, tx *store.Tx) (crm.SeqRange, error) {
	missing, err := readMissing(j)
	if err != nil || missing.Last == 0 {
		return crm.SeqRange{}, err
	}
	if decided, err := getNumber(tx, metaDecided); err != nil || crm.Seq(decided) >= missing.Last {
		return crm.SeqRange{}, err
	}
	return missing, nil
}

// firstUnsentSeq returns the Seq of the first local edit that the masters do not have, or 0 if the chain
// hashes in w do not identify it. A matching chain hash proves that the masters have all earlier edits
// too.
func firstUnsentSeq(j *store.JournalTx, id *store.Identity, w *syncproto.Welcome) (firstUnsent crm.Seq, err error) {
	if slices.Contains(w.ChainHistory, id.Chain) {
		return id.NextSeq, nil
	}
	mastersHashes := make(map[crm.ChainHash]bool, len(w.ChainHistory))
	for _, hash := range w.ChainHistory {
		mastersHashes[hash] = true
	}
	for _, entries := range []iter.Seq2[store.Entry, error]{j.Tail(0), j.Outbox(0)} {
		for e, err := range entries {
			if err != nil {
				return 0, err
			}
			if mastersHashes[e.Chain] {
				firstUnsent = max(firstUnsent, e.Seq+1)
			}
		}
	}
	return firstUnsent, nil
}

// A renumbering is the result of renumber.
type renumbering struct {
	oldLastSeq, mastersLastSeq, newLastSeq crm.Seq             // the newest Seq before renumbering, at the masters, and after renumbering
	alreadySent                            []crm.Seq           // outbox entries that the masters are assumed to have
	newSeqs                                map[crm.Seq]crm.Seq // old Seq → new Seq
	trimmed                                bool                // see skipTrimmed
}

// renumberingRoom is the number of bytes that a mutation leaves free for a Gap, an Original and a longer Seq.
const renumberingRoom = 4*binary.MaxVarintLen64 + len(crm.ChainHash{})

// appendRenumbered appends m under its new number and returns the chain hash after it.
func appendRenumbered(j *store.JournalTx, m *unsentEdit, s seqMapper, prev crm.ChainHash) (crm.ChainHash, error) {
	if err := j.DropTail(m.Seq); err != nil {
		return prev, err
	}
	s.remap(&m.Mutation, prev)
	if m.redacted {
		chain := crm.Redacted{Node: m.Node, Seq: m.Seq, Prev: prev}.Renumbered().After
		return chain, j.Append(store.Entry{
			Seq: m.Seq, SavedAtMillis: m.savedAtMillis, Chain: chain, Prev: prev, Original: m.Original,
			Rev: crm.Pending, Redacted: true,
		})
	}
	if err := putIdempotencyKey(j, &m.Mutation, m.savedAtMillis); err != nil { // the key record refers to the edit by Seq
		return prev, err
	}
	encoded := crm.AppendMutation(nil, &m.Mutation)
	chain := crm.Chain(prev, encoded)
	return chain, j.Append(store.Entry{Seq: m.Seq, SavedAtMillis: m.savedAtMillis, Chain: chain, Bytes: encoded})
}

// An unsentEdit is a mutation to renumber, still under its old Seq.
type unsentEdit struct {
	crm.Mutation
	savedAtMillis int64
	redacted      bool // if set, only Node, Seq and Original are known
}

// lostInRestore returns the mutations in the tail that the restored masters lack: those from firstUnsent
// on or, if firstUnsent is 0, those decided after the fork.
func lostInRestore(j *store.JournalTx, node crm.NodeID, firstUnsent crm.Seq, fork crm.Rev) ([]unsentEdit, error) {
	if firstUnsent > 0 {
		return decodeEdits(j.Tail(firstUnsent-1), node)
	}
	for e, err := range j.Tail(0) {
		if err != nil || e.Rev > fork {
			return decodeEdits(j.Tail(max(e.Seq, 1)-1), node)
		}
	}
	return nil, nil
}

// decodeEdits decodes the mutations in entries, and sets the Original of those that were never renumbered.
func decodeEdits(entries iter.Seq2[store.Entry, error], node crm.NodeID) (out []unsentEdit, err error) {
	for e, err := range entries {
		if err != nil {
			return nil, err
		}
		m := &crm.Mutation{Node: node, Seq: e.Seq, Original: e.Original}
		if !e.Redacted {
			if m, err = crm.DecodeMutation(e.Bytes); err != nil {
				return nil, fmt.Errorf("journal entry %d: %w", e.Seq, err)
			}
		}
		m.Original = cmp.Or(m.Original, crm.Original{Seq: e.Seq, Chain: e.Chain})
		out = append(out, unsentEdit{*m, e.SavedAtMillis, e.Redacted})
	}
	return out, nil
}

// takeUnsent moves the whole outbox to the tail, because entries can be removed only from the front. It
// returns the mutations from firstUnsent on, and the Seqs of the earlier ones, which the masters have.
func takeUnsent(j *store.JournalTx, node crm.NodeID, firstUnsent crm.Seq) (renumbered []unsentEdit, alreadySent []crm.Seq, err error) {
	all, err := decodeEdits(j.Outbox(0), node)
	if err != nil || len(all) == 0 {
		return nil, nil, err
	}
	for _, m := range all {
		if m.Seq < firstUnsent {
			alreadySent = append(alreadySent, m.Seq)
		}
		if _, err := j.Untouch(m.Seq); err != nil {
			return nil, nil, err
		}
	}
	_, err = j.Confirm(all[len(all)-1].Seq, unknownRev)
	return all[len(alreadySent):], alreadySent, err
}

// A seqMapper rewrites the sequence numbers in renumbered edits, including those that record what their
// authors saw.
type seqMapper struct {
	newSeqs       map[crm.Seq]crm.Seq
	lastSharedSeq crm.Seq                // last Seq that this disk and the masters have in common
	created       map[crm.RecordRef]bool // records created by the renumbered edits
}

func (s seqMapper) trackCreatedRecords(m *crm.Mutation) {
	for _, op := range m.Ops {
		if op.Kind.MayCreate() {
			s.created[op.Ref()] = true
		}
	}
}

// remap gives m its new Seq and adjusts each op's BaseVersion, which records what the author saw. The
// author saw the earlier renumbered edits, but not the edits from the other disk copy, which now have
// lower numbers. BaseVersion.Seq means "every edit up to this one", so it cannot express that. It is
// therefore remapped only for records created on this disk. For other records the renumbered edits count
// as unseen too, and the master keeps the overwritten values as conflicts.
func (s seqMapper) remap(m *crm.Mutation, prev crm.ChainHash) {
	m.Seq, m.Prev = s.newSeqs[m.Seq], prev
	for i := range m.Ops {
		if undone := &m.Ops[i].Undoes; undone.Node == m.Node && s.newSeqs[undone.Seq] != 0 {
			undone.Seq = s.newSeqs[undone.Seq]
		}
		seen := &m.Ops[i].BaseVersion
		seq, renumbered := s.newSeqs[seen.Seq]
		switch {
		case renumbered && s.created[m.Ops[i].Ref()]:
			seen.Seq = seq
		case renumbered:
			seen.Seq = s.lastSharedSeq
		}
	}
}

// publishRenumbering logs a renumbering and records the mapping for callers that wait on an old Seq.
func (hs *handshaker) publishRenumbering(n *renumbering) {
	message := "this disk was rolled back: its new edits were renumbered"
	if n.trimmed {
		message = "this node no longer has its oldest edits; their records are offered for recovery instead"
	}
	hs.cfg.Logger.Error(message,
		"local_seq", n.oldLastSeq, "masters_seq", n.mastersLastSeq,
		"renumbered", len(n.newSeqs), "assumed_sent", n.alreadySent)
	hs.cfg.Metrics.resync.WithLabelValues("rollback").Inc()
	hs.state.recordRenumbering(n)
}
