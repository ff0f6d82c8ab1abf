package store

import (
	"fmt"
	"iter"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store/internal/checksum"
)

// PutOutcome stores the outcome of a mutation. An outcome that only says "accepted" need not be stored: a
// committed mutation without a stored outcome was accepted.
func (tx *Tx) PutOutcome(o crm.Outcome) error {
	return tx.putChecksummed(bucketOutcome, outcomeKey(o.Node, o.Seq), crm.AppendOutcome(nil, o))
}

// Outcome returns the stored outcome of the node's mutation.
func (tx *Tx) Outcome(node crm.NodeID, seq crm.Seq) (crm.Outcome, bool, error) {
	k := outcomeKey(node, seq)
	v, err := tx.getChecksummed(bucketOutcome, k)
	if err != nil || v == nil {
		return crm.Outcome{}, false, err
	}
	o, err := tx.decodeOutcome(k, v)
	return o, err == nil, err
}

// eraseOutcomeMessage clears the message of the outcome that a review item refers to, because the message
// repeats data that was erased from the item.
func (tx *Tx) eraseOutcomeMessage(reviewItem *crm.Record) error {
	o, ok, err := tx.Outcome(crm.NodeID(reviewItem.Value(crm.ReviewNode).Int()), crm.Seq(reviewItem.Value(crm.ReviewSeq).Int()))
	if !ok || o.Message == "" || err != nil {
		return err
	}
	o.Message = ""
	return tx.PutOutcome(o)
}

func (tx *Tx) decodeOutcome(k, v []byte) (crm.Outcome, error) {
	o, err := decodeOutcome(v)
	if err != nil {
		return o, tx.f.kv.CorruptError(fmt.Sprintf("outcome %x", k), err)
	}
	return o, nil
}

func decodeOutcome(v []byte) (crm.Outcome, error) {
	o, rest, err := crm.DecodeOutcome(v)
	if err == nil && len(rest) > 0 {
		err = errWrongLength
	}
	return o, err
}

// Outcomes yields the stored outcomes of the node's mutations after since, in Seq order. Do not write to
// the transaction while iterating.
func (tx *Tx) Outcomes(node crm.NodeID, since crm.Seq) iter.Seq2[crm.Outcome, error] {
	return tx.outcomes(keyRange{lo: outcomeKey(node, since+1), hi: prefixEnd(nodeKey(node))})
}

// AllOutcomes yields the stored outcomes of all nodes, ordered by node and Seq. Do not write to the
// transaction while iterating.
func (tx *Tx) AllOutcomes() iter.Seq2[crm.Outcome, error] { return tx.outcomes(keyRange{}) }

func (tx *Tx) outcomes(rng keyRange) iter.Seq2[crm.Outcome, error] {
	return func(yield func(crm.Outcome, error) bool) {
		c := newRowCursor(rowSource{bucket: tx.topBucket(bucketOutcome)}, rng, false)
		for ; c.key != nil; c.next() {
			v, err := checksum.Verify(c.key, c.value)
			if err != nil {
				yield(crm.Outcome{}, tx.f.kv.CorruptError("outcome", err))
				return
			}
			o, err := tx.decodeOutcome(c.key, v)
			if !yield(o, err) || err != nil {
				return
			}
		}
	}
}

// DropOutcomes deletes the stored outcomes of the node's mutations after since, which will be decided
// again.
func (tx *Tx) DropOutcomes(node crm.NodeID, since crm.Seq) error {
	var seqs []crm.Seq
	for o, err := range tx.Outcomes(node, since) {
		if err != nil {
			return err
		}
		seqs = append(seqs, o.Seq)
	}
	for _, seq := range seqs {
		if err := tx.delete(bucketOutcome, outcomeKey(node, seq)); err != nil {
			return err
		}
	}
	return nil
}

// Refused returns the ID of the review item for the rejected creation of rec.
func (tx *Tx) Refused(rec crm.RecordRef) (crm.RecordID, bool, error) {
	v, err := tx.getChecksummed(bucketRefused, RecordKey(rec).bytes())
	if err != nil || v == nil {
		return crm.RecordID{}, false, err
	}
	if len(v) != idSize {
		return crm.RecordID{}, false, tx.f.kv.CorruptError("refused", errWrongLength)
	}
	return crm.RecordID(v), true, nil
}

// SetRefused records that the creation of rec was rejected, along with the review item that explains why.
func (tx *Tx) SetRefused(rec crm.RecordRef, reviewItem crm.RecordID) error {
	return tx.putChecksummed(bucketRefused, RecordKey(rec).bytes(), reviewItem[:])
}
