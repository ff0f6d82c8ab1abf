// Package mailboxes reads the connected email accounts and signs in to their servers.
package mailboxes

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/store"
)

// SystemCall returns a call that needs no permissions.
func SystemCall(a *app.App) *app.Call {
	return &app.Call{App: a, Caller: app.Caller{Actor: access.MailActor, Channel: app.Mailbox}, Consistency: app.Local}
}

// A Mailbox is a connected email account. Its records are secret, so it is loaded with [queue.Read].
type Mailbox struct {
	api.MailboxSettings
	Record *crm.Record
	User   *crm.Record // the owner of a personal mailbox; otherwise nil
	State  *crm.Record // nil at a branch
}

// StateID returns the ID of the record with a mailbox's credentials and cursors.
func StateID(mailbox crm.RecordID) crm.RecordID { return mailbox.Derive("state") }

// Load returns the mailbox of a record of crm.EntityMailbox.
func Load(rd *store.Reader, r *crm.Record) (box *Mailbox, err error) {
	box = &Mailbox{Record: r}
	if err := json.Unmarshal([]byte(r.Value(crm.MailboxSettings).Str()), &box.MailboxSettings); err != nil {
		return nil, err
	}
	if id, parseErr := crm.ParseRecordID(r.Value(crm.MailboxOwner).Str()); parseErr == nil {
		if box.User, err = rd.Record(catalog.User, id); err != nil {
			return nil, err
		}
		if box.User != nil && !box.User.Deleted {
			box.Owner = rd.Row(box.User).Text(field.Email)
		}
	}
	q, err := box.CaseQueue(rd)
	if err != nil {
		return nil, err
	}
	box.Queue, box.Acknowledge = rd.Row(q).Text(field.Name), r.Value(crm.MailboxTemplate).Str()
	box.State, err = rd.Record(crm.EntityMailboxState, StateID(r.ID))
	return box, err
}

// CaseQueue returns the queue for new cases, or nil if the mailbox has none or it was deleted.
func (box *Mailbox) CaseQueue(rd *store.Reader) (*crm.Record, error) {
	id, parseErr := crm.ParseRecordID(box.Record.Value(crm.MailboxQueue).Str())
	if parseErr != nil {
		return nil, nil
	}
	q, err := rd.Record(catalog.Queue, id)
	if q != nil && q.Merged() {
		q, err = crm.Survivor(rd.Record, catalog.Queue, id)
	}
	if q == nil || q.Deleted {
		return nil, err
	}
	return q, err
}

// Find returns nil if no mailbox has the address.
func Find(rd *store.Reader, address string) (*Mailbox, error) {
	if address == "" {
		return nil, nil
	}
	e := rd.Schema().EntityByID(crm.EntityMailbox)
	for r, err := range rd.Having(e, e.FieldByID(crm.MailboxAddress), crm.TextValue(strings.ToLower(address))) {
		if err != nil {
			return nil, err
		}
		return Load(rd, r)
	}
	return nil, nil
}

// IsOwner reports whether this is the actor's personal mailbox.
func (box *Mailbox) IsOwner(actor string) bool {
	return actor != "" && strings.EqualFold(box.Owner, actor)
}

// AllowsSender makes no exception for administrators, who may manage a personal mailbox but not write as its owner.
func (box *Mailbox) AllowsSender(actor string, roles []string) bool {
	if box.Kind == api.MailboxPersonal {
		return box.IsOwner(actor)
	}
	return len(box.Roles) == 0 || !access.NeedsAuthorization(actor) || slices.ContainsFunc(roles, func(r string) bool { return slices.Contains(box.Roles, r) })
}

// Update adds a change of the state to req. It fails with crm.CodeGuard if a user has changed the mailbox since it was
// loaded.
func (box *Mailbox) Update(rd *store.Reader, req *crm.Request, v queue.Values) {
	queue.Update(rd, req, box.State, v)
	if current, _ := rd.Record(box.State.Entity, box.State.ID); current != nil { // the guards detect conflicts
		req.Ops[len(req.Ops)-1].BaseVersion = rd.Version(current)
	}
	req.Guards = append(req.Guards, queue.Unchanged(box.State, crm.MailboxEdits))
}
