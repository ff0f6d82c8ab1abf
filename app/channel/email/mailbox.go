package email

import (
	"encoding/json"
	"slices"

	"github.com/tradepost-crm/tradepost/app/mailboxes"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/store"
)

const actor = access.MailActor

// A mailbox adds the progress of its sync to a connected account.
type mailbox struct{ mailboxes.Mailbox }

func loadMailbox(rd *store.Reader, r *crm.Record) (*mailbox, error) {
	return asMailbox(mailboxes.Load(rd, r))
}

// findMailbox returns nil if no mailbox has the address.
func findMailbox(rd *store.Reader, address string) (*mailbox, error) {
	return asMailbox(mailboxes.Find(rd, address))
}

func asMailbox(box *mailboxes.Mailbox, err error) (*mailbox, error) {
	if box == nil {
		return nil, err
	}
	return &mailbox{*box}, err
}

func jsonValue(v any) crm.Value { return crm.TextValue(string(queue.JSON(v))) }

// progress is how far a mailbox has been read.
type progress struct {
	Folders   map[string]cursor `json:"folders"`
	Names     []string          `json:"names,omitempty"` // of the folders in the last complete pass
	Remaining int               `json:"remaining"`
	Synced    bool              `json:"synced"`
	Error     string            `json:"error"`
	// Unacknowledged is the ID of an activity whose case is saved, but not yet its acknowledgment.
	Unacknowledged string `json:"unacknowledged,omitempty"`
	Latest         int64  `json:"latest"`     // the latest arrival of a received email, in Unix seconds
	RewoundAt      int64  `json:"rewound_at"` // the value of Latest at the last resync

	PurgedSent  purgeCursor `json:"purged_sent,omitzero"`
	PurgedTrash purgeCursor `json:"purged_trash,omitzero"`
}

// A cursor is the last message of a folder that is completely stored.
type cursor struct {
	UIDValidity uint32 `json:"validity"`
	UID         uint32 `json:"uid"`
	Stored      int    `json:"stored"`
	Sent        int    `json:"sent"`
	Removed     int    `json:"removed"`
	Skipped     int    `json:"skipped"`
	Held        int    `json:"held"`
	Earlier     int    `json:"earlier"` // messages before the start date, up to the UID Listed
	Listed      uint32 `json:"listed"`
}

func (box *mailbox) progress() progress {
	p := progress{Folders: map[string]cursor{}}
	_ = json.Unmarshal([]byte(box.State.Value(crm.MailboxProgress).Str()), &p) // empty before the first sync
	return p
}

func (box *mailbox) status() *api.MailboxStatus {
	p := box.progress()
	s := &api.MailboxStatus{State: "syncing", Remaining: p.Remaining, ChangedAt: box.State.Stamp.HLC.Time().UTC()}
	s.Folders = p.Names
	for name, c := range p.Folders {
		if p.Names != nil && !slices.Contains(p.Names, name) {
			continue
		}
		s.Sent, s.Removed = s.Sent+c.Sent, s.Removed+c.Removed
		s.Stored, s.Skipped, s.Held, s.Earlier = s.Stored+c.Stored, s.Skipped+c.Skipped, s.Held+c.Held, s.Earlier+c.Earlier
	}
	switch {
	case box.Paused:
		s.State = "paused"
	case p.Error != "":
		s.State, s.Error = "failed", p.Error
	case p.Synced && p.Remaining == 0:
		s.State = "synced"
	}
	return s
}
