package email

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/mail/mailfetch"
)

// pass counts a message, and advances the cursor past it unless it was read again.
func (p *progress) pass(plan *plan) {
	m, e := plan.message, plan.entry
	released := plan.outcome == stored && e.Record != nil && !e.Has(field.Activity)
	if p.hasPassed(m.location()) {
		if released {
			p.release(locationOf(e.Row), 1)
		}
		return
	}
	if released { // it was moved here, such as from the folder of spam
		p.release(locationOf(e.Row), 0)
	}
	at := p.Folders[m.folder.Name]
	switch at.UID = m.UID; plan.outcome {
	case stored:
		if plan.isCopy && m.folder.Sent {
			at.Sent++
		} else {
			at.Stored++
		}
	case skipped:
		at.Skipped++
	case held:
		at.Held++
	}
	if !m.folder.Sent && !m.folder.Junk {
		p.Latest = max(p.Latest, m.Arrived.Unix())
	}
	p.Folders[m.folder.Name], p.Remaining, p.Error = at, p.Remaining-1, ""
}

// reconcile notes which folders were read, and compares their counts with the status of each from before it was read.
func (p *progress) reconcile(folders []mailfetch.Folder, before []mailfetch.Status) {
	p.Names = nil
	for i, f := range folders {
		p.Names = append(p.Names, f.Name)
		if at, status := p.Folders[f.Name], before[i]; at.UID < status.UIDNext || status.UIDNext == 0 { // else it is outdated
			at.Removed = max(0, at.Stored+at.Sent+at.Skipped+at.Held+at.Earlier-int(status.Messages))
			p.Folders[f.Name] = at
		}
	}
}

func (p progress) hasPassed(l location) bool {
	at := p.Folders[l.folder]
	return at.UIDValidity == l.validity && l.uid != 0 && l.uid <= at.UID
}

// release stops counting a message as held, and adds to the stored messages of its folder.
func (p *progress) release(l location, stored int) {
	if at := p.Folders[l.folder]; p.hasPassed(l) && at.Held > 0 {
		at.Held, at.Stored = at.Held-1, at.Stored+stored
		p.Folders[l.folder] = at
	}
}

// rewound returns the progress with which the mailbox is read again from its start. Email that arrived during a pause or a
// failure still counts as new.
func (box *mailbox) rewound() crm.Value {
	latest := box.progress().Latest
	return jsonValue(progress{Folders: map[string]cursor{}, Latest: latest, RewoundAt: latest})
}

// oldBefore returns the time before which email is history, and starts no automation.
func (box *mailbox) oldBefore() time.Time {
	return time.Unix(max(box.Record.Value(crm.FieldCreatedAt).Time().Unix(), box.progress().RewoundAt), 0)
}

// since returns the start date, or zero if there is none.
func (box *mailbox) since() time.Time {
	date, _ := time.Parse(time.DateOnly, box.Connection().Since)
	return date
}
