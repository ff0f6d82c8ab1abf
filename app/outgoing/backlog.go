package outgoing

import "time"

const (
	// maxLag is how old a node's edits can be on arrival without counting as a backlog.
	maxLag = 5 * time.Second
	// backlogTimeout is how long no edit must arrive for a backlog to count as complete. A full push takes 8 seconds at
	// 256 kbit/s.
	backlogTimeout = 10 * time.Second
)

// A hold delays a message while the node that queued it uploads a backlog, in which a later edit may cancel or delete
// the message. The zero value is for a message that has just arrived.
type hold struct {
	arrived    time.Time // when the message was first seen
	lastEdit   time.Time // when the node made the latest edit that has arrived
	progressed time.Time // when lastEdit changed
}

// update records the time of the node's latest edit, and reports whether the message can be sent.
func (h *hold) update(lastEdit, now time.Time) (released bool) {
	if h.arrived.IsZero() {
		h.arrived = now
	}
	if !lastEdit.Equal(h.lastEdit) {
		h.lastEdit, h.progressed = lastEdit, now
	}
	return h.arrived.Sub(lastEdit) <= maxLag || now.Sub(h.progressed) >= backlogTimeout
}
