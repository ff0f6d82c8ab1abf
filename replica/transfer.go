package replica

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Transfer is the progress of replication in both directions. Its totals count from Open.
type Transfer struct {
	RecordsLeft     int       `json:"records_left"` // the upstream's estimate; at least 1 during a catch-up
	RecordsReceived int64     `json:"records_received"`
	EditsLeft       int       `json:"edits_left"` // local edits that the masters have not acknowledged
	EditsSent       int64     `json:"edits_sent"` // local edits that they have acknowledged
	BytesIn         int64     `json:"bytes_in"`   // of sessions: compressed, without TLS
	BytesOut        int64     `json:"bytes_out"`
	ProgressAt      time.Time `json:"progress_at,omitzero"` // when records or edits last moved
}

// A transferLog collects the figures of a Transfer. state.mu protects it.
type transferLog struct {
	Transfer         // without the current session's bytes and incomplete frames
	ackedSeq crm.Seq // the masters' last edit from this node, as last reported
	// frameMovedAt is when part of a large frame last moved in the current session. That is progress only while the
	// session lasts, because the frame is lost with it.
	frameMovedAt time.Time
}

// transferStatus returns the progress, given the node's position and the number of entries in its outbox.
func (l *link) transferStatus(p position, outbox int) Transfer {
	t := l.transfer.Transfer
	t.EditsLeft = min(outbox, int(p.lastSeq-min(p.lastSeq, l.transfer.ackedSeq)))
	if p.hasStaged() {
		t.RecordsLeft = max(t.RecordsLeft, 1)
	}
	if s := l.session; s != nil {
		t.BytesIn, t.BytesOut = t.BytesIn+s.conn.BytesIn(), t.BytesOut+s.conn.BytesOut()
	}
	if l.transfer.frameMovedAt.After(t.ProgressAt) {
		t.ProgressAt = l.transfer.frameMovedAt
	}
	return t
}
