package syncserver

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// An Upload is the replicated progress of a replica whose outbox has edits that the masters lack. It is zero if there
// are none. It advances in rounds, each up to the end that the outbox had when the round began, so it also advances if
// the outbox is never empty.
type Upload struct {
	End         crm.Seq // the current round ends with this edit
	StartRev    crm.Rev // the masters' revision when the round began
	CompleteRev crm.Rev // StartRev of the last round that has ended; 0 during the first
	HeardMillis int64   // when the replica last reported its outbox, in Unix milliseconds
}

// Covers reports whether all edits have arrived that the replica had reported by a revision.
func (u Upload) Covers(rev crm.Rev) bool { return u.End == 0 || rev <= u.CompleteRev }

// Next returns the progress after the replica has reported the end of its outbox. The masters are at rev, and have its
// edits up to arrived.
func (u Upload) Next(arrived, end crm.Seq, rev crm.Rev, nowMillis int64) Upload {
	switch {
	case end <= arrived:
		return Upload{}
	case nowMillis-u.HeardMillis >= UnreachableAfter.Milliseconds(): // the edits of an outage belong to the same backlog
		return Upload{End: end, StartRev: rev, HeardMillis: nowMillis}
	case arrived >= u.End:
		return Upload{End: end, StartRev: rev, CompleteRev: u.StartRev, HeardMillis: nowMillis}
	}
	u.End, u.HeardMillis = min(u.End, end), nowMillis
	return u
}

// uploadKey returns the metadata key for a node's Upload. The value has its fields in order, each 8 bytes big-endian.
func uploadKey(n crm.NodeID) string { return fmt.Sprintf("upload/%d", n) }

// ReadUpload returns a node's Upload.
func ReadUpload(tx *store.Tx, n crm.NodeID) (Upload, error) {
	b, err := tx.Meta(uploadKey(n))
	if err != nil || len(b) == 0 {
		return Upload{}, err
	}
	var u Upload
	_, err = binary.Decode(b, binary.BigEndian, &u)
	return u, err
}

// SetUpload stores the value that ReadUpload returns.
func SetUpload(tx *store.Tx, n crm.NodeID, u Upload) error {
	if u.End == 0 {
		return tx.SetMeta(uploadKey(n), nil)
	}
	b, err := binary.Append(nil, binary.BigEndian, u)
	if err != nil {
		return err
	}
	return tx.SetMeta(uploadKey(n), b)
}

// OutboxEnd returns the sequence number of the newest edit of the Hello's sender, or 0 if the masters have it.
func (s NodeStatus) OutboxEnd(h *syncproto.Hello) crm.Seq {
	if h.NextSeq-1 <= s.State.LastSeq || h.Chain == s.State.LastHash { // renumbering can skip numbers
		return 0
	}
	return h.NextSeq - 1
}

// An Outbox is what a master knows about the edits that a replica has yet to deliver.
type Outbox struct {
	Upload
	Node        crm.NodeID
	Site        string
	LastContact time.Time // nothing is known about the edits after it
}
