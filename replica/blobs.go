package replica

import (
	"cmp"
	"fmt"
	"iter"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// ResendableBlobs returns the records whose blobs restored masters may need from r: those that an edit in its journal
// gave a blob, and those of which it has saved a copy. It reads the whole journal.
func (r *Replica) ResendableBlobs() (map[crm.RecordID]bool, error) {
	if _, err := r.copies.prune(); err != nil { // deletes the copies of purged and erased records
		return nil, err
	}
	copies, err := r.copies.all()
	if err != nil {
		return nil, err
	}
	owners := map[crm.RecordID]bool{}
	for _, c := range copies {
		owners[c.ID] = true
	}
	return owners, r.files.viewBoth(func(j *store.JournalTx, tx *store.Tx) error {
		return cmp.Or(addBlobOwners(owners, tx.Schema(), j.Outbox(0)), addBlobOwners(owners, tx.Schema(), j.Tail(0)))
	})
}

func addBlobOwners(owners map[crm.RecordID]bool, s *crm.Schema, entries iter.Seq2[store.Entry, error]) error {
	for entry, err := range entries {
		if err != nil {
			return err
		}
		if entry.Redacted {
			continue
		}
		m, err := crm.DecodeMutation(entry.Bytes)
		if err != nil {
			return fmt.Errorf("journal entry %d: %w", entry.Seq, err)
		}
		for _, op := range m.Ops {
			if e := s.EntityByID(op.Entity); e != nil && e.Blob != nil && op.Draft().Cell(e.Blob.Hash) != nil {
				owners[op.Record] = true
			}
		}
	}
	return nil
}
