package app

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/store"
)

// This file logs who reads and sends messages: emails, letters, faxes, chats and form submissions.

// The actions of an entry for a queued email or fax, or a scheduled report. Its first record is the activity or schedule.
const (
	ActionSend = "send"
	// ActionSendElsewhere means that a recipient is neither a user nor the customer that the message is about.
	ActionSendElsewhere = "send.elsewhere"
	// ActionSendNewAddress means that only a recent edit by the sender makes a recipient a user or that customer.
	ActionSendNewAddress = ActionSendElsewhere + ".new_address"
)

const newAddressAge = 7 * 24 * time.Hour

var (
	messageKinds = []string{"email", "letter", "fax", "chat", "web_form"}
	mailFields   = []string{field.Mailbox, field.Delivery, field.MessageID} // mark an email even if its kind was changed
	// subjectLinks are the links from a message to what it is about. Each is named after its entity.
	subjectLinks    = []string{field.Account, field.Contact, field.Lead, field.Case, field.Quote, field.Order, field.Invoice}
	recipientFields = []string{field.Recipients, field.Copies, field.BlindCopies, field.Number}
)

func (s *auditState) addLinks(e *crm.Entity, r *crm.Record) {
	for _, name := range subjectLinks {
		if v := e.Row(r).Value(name); v.Kind() == crm.Link {
			s.add(name, v.Link())
		}
	}
}

// addSubjects adds the records that an activity is about, if it is a message.
func (s *auditState) addSubjects(e *crm.Entity, activity *crm.Record) {
	isSet := func(name string) bool { return e.Row(activity).Has(name) }
	if slices.Contains(messageKinds, e.Row(activity).Text(field.Kind)) || slices.ContainsFunc(mailFields, isSet) {
		s.addLinks(e, activity)
	}
}

// FieldsToRead returns the fields that a list must read to encode and log its records. nil means all.
func (v *Encoder) FieldsToRead(e *crm.Entity) []*crm.Field {
	if v.Fields == nil || e.ID != catalog.Activity {
		return v.Fields
	}
	v.hasSubjects = true
	fields := slices.Clone(v.Fields)
	for _, name := range slices.Concat([]string{field.Kind}, mailFields, subjectLinks) {
		if f := e.Field(name); f != nil && !slices.Contains(fields, f) {
			fields = append(fields, f)
		}
	}
	return fields
}

// disclose adds r to the audit entry. An activity is read again only if r may lack some of its links.
func (v *Encoder) disclose(e *crm.Entity, r *crm.Record) {
	rd, isPartial := v.Reader, v.Fields != nil && !v.hasSubjects
	if e.ID != catalog.Activity || isPartial || len(e.Fields) != len(rd.FullSchema().EntityByID(e.ID).Fields) {
		rd.disclose(e.Name, r.ID)
		return
	}
	rd.auditState.add(e.Name, r.ID)
	rd.auditState.addSubjects(e, r)
}

// noteMessage remembers a record for discloseSubjects if it may be a message.
func (s *auditState) noteMessage(entity string, id crm.RecordID) {
	if entity == "activity" || entity == "message" {
		s.messages = append(s.messages, audit.Record{Entity: entity, ID: id})
	}
}

// discloseSubjects adds the records that the disclosed messages are about, even if the caller cannot see them. The
// log must name them, because it is searched without the database, and a message can be moved or deleted.
func (c *Call) discloseSubjects() error {
	state := &c.auditState
	if len(state.messages) == 0 {
		return nil
	}
	_, err := c.App.cfg.Node.Read(context.Background(), Local, func(rd *store.Reader) error {
		for _, m := range state.messages {
			e := rd.Schema().Entity(m.Entity)
			if e == nil {
				continue
			}
			r, err := rd.Record(e.ID, m.ID)
			if e.ID == catalog.Activity {
				state.addSubjects(e, r)
			} else if r != nil {
				r, err = LinkedRecord(rd, e, r, field.Case)
				state.addLinks(rd.Schema().Entity("case"), r)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
	state.messages = nil
	return err
}

// BeginSend returns a Call that collects the records that background work puts into messages. Its action is
// "send." followed by name. Call [Call.AuditSend] before the messages are sent.
func (a *App) BeginSend(caller Caller, name string) *Call {
	c := &Call{App: a, Caller: caller, Consistency: Local}
	c.BeginAudit(Operation{Policy: AuditRead, Action: ActionSend + "." + name, Route: string(caller.Channel)}, a.Now())
	c.auditState.entry.Kind = KindSend
	return c
}

// AuditSend logs the records that a Call from [App.BeginSend] has disclosed. They do not count against a quota. The
// entry is durable before the next edit is, or else within a second.
func (c *Call) AuditSend() error {
	if len(c.auditState.entry.Records) == 0 {
		return nil
	}
	return c.App.cfg.Audit.Add(c.auditEntry())
}

// RequireAudit returns an internal error if the node has an audit log and the call's disclosures would not reach it.
func (c *Call) RequireAudit() error {
	if c.App.cfg.Audit != nil && c.auditState.policy < AuditRead {
		return &crm.Error{Code: crm.CodeInternal, Message: "the operation would disclose records without an audit entry"}
	}
	return nil
}

// maySend reports whether op queues an activity, or changes the recipients or included files of one that may be queued.
func maySend(activity *crm.Entity, op crm.Op) bool {
	return op.Entity == catalog.Activity && activity != nil && slices.ContainsFunc(op.Cells, func(in crm.Input) bool {
		if in.Field == catalog.ActivityDelivery {
			return in.Value.Str() == catalog.DeliveryQueued
		}
		f := activity.FieldByID(in.Field)
		return op.Kind != crm.OpCreate && f != nil && (slices.Contains(recipientFields, f.Name) || f.Name == field.IncludedFiles)
	})
}

// sendEntries returns an entry for each message that ops queue or redirect. It lists the message, what the message is
// about, and what the request has read so far, such as the records in a PDF.
func (a *App) sendEntries(ctx context.Context, c Caller, schema *crm.Schema, ops []crm.Op) ([]audit.Entry, error) {
	e := schema.EntityByID(catalog.Activity)
	if !slices.ContainsFunc(ops, func(op crm.Op) bool { return maySend(e, op) }) {
		return nil, nil
	}
	var entries []audit.Entry
	_, err := a.cfg.Node.Read(ctx, Local, func(rd *store.Reader) error {
		for _, op := range ops {
			if !maySend(e, op) {
				continue
			}
			old, err := rd.Record(e.ID, op.Record)
			if err != nil {
				return err
			}
			r := cmp.Or(old, &crm.Record{Entity: e.ID, ID: op.Record}).WithMutation(&crm.Mutation{Ops: ops})
			if r.Value(catalog.ActivityDelivery).Str() != catalog.DeliveryQueued {
				continue
			}
			s := auditState{policy: AuditRead,
				entry: audit.Entry{Time: a.Now(), Actor: c.Actor, Kind: KindSend, Route: string(c.Channel), Entity: e.Name}}
			var to []string
			for _, field := range recipientFields {
				to = append(to, addressesIn(e.Row(r).Value(field))...)
			}
			if s.entry.Action, err = a.sendAction(rd, c.Actor, e, r, to); err != nil {
				return err
			}
			s.add(e.Name, r.ID)
			if err := cmp.Or(s.addPastLinks(rd, e, old), s.addIncludedFiles(rd, e.Row(r))); err != nil {
				return err
			}
			if s.addLinks(e, r); c.request != nil {
				for _, read := range c.request.entry.Records {
					s.add(read.Entity, read.ID)
				}
			}
			entries = append(entries, s.entry)
		}
		return nil
	})
	return entries, err
}

// addPastLinks adds what a draft has ever been about, because it keeps its text and files when a link is removed.
func (s *auditState) addPastLinks(rd *store.Reader, e *crm.Entity, draft *crm.Record) error {
	if draft == nil {
		return nil
	}
	past, err := rd.History(draft)
	for _, r := range append(past, draft) {
		s.addLinks(e, r)
	}
	return err
}

// addIncludedFiles adds the files that a message takes from other emails, and what those are about.
func (s *auditState) addIncludedFiles(rd *store.Reader, message crm.Row) error {
	for _, id := range IncludedFileIDs(message) {
		file, fileErr := rd.Record(catalog.File, id)
		parentID, _ := crm.ParseRecordID(rd.Row(file).Text(field.Record)) // zero if this node lacks the file
		e := cmp.Or(rd.Schema().Entity(rd.Row(file).Text(field.Entity)), message.Entity)
		parent, err := rd.Record(e.ID, parentID)
		if err := cmp.Or(fileErr, err); err != nil {
			return err
		}
		s.add("file", id)
		s.addLinks(e, parent)
	}
	return nil
}

// sendAction classifies the recipients of a message, so that the log keeps this much without storing an address.
func (a *App) sendAction(rd *store.Reader, sender string, e *crm.Entity, message *crm.Record, to []string) (string, error) {
	unknown, unproven := slices.Clone(to), slices.Clone(to)
	recognize := func(r *crm.Record) {
		row := rd.Row(r)
		isNew := func(s crm.Stamp) bool {
			return strings.EqualFold(s.Actor, sender) && a.Now().Sub(s.HLC.Time()) < newAddressAge
		}
		hasNewAccount := row.Has(field.Account) && isNew(row.Cell(field.Account).Stamp)
		for _, address := range to {
			entered, ok := row.EmailStamp(address)
			if row.Has(field.Fax) && strings.EqualFold(address, row.Text(field.Fax)) {
				entered, ok = row.Cell(field.Fax).Stamp, true
			}
			matches := func(other string) bool { return ok && other == address }
			if unknown = slices.DeleteFunc(unknown, matches); !isNew(entered) && !hasNewAccount {
				unproven = slices.DeleteFunc(unproven, matches)
			}
		}
	}
	for _, link := range []string{field.Contact, field.Lead, field.Account} {
		if r, err := LinkedRecord(rd, e, message, link); err != nil {
			return "", err
		} else if r != nil {
			recognize(r)
		}
	}
	account := e.Row(message).Value(field.Account)
	for _, people := range []*crm.Entity{rd.Schema().Entity("user"), rd.Schema().Entity("contact")} {
		for _, address := range slices.Clone(unproven) {
			found, err := crm.WithEmail(rd, people, address)
			if err != nil {
				return "", err
			}
			for _, r := range found {
				if r.Entity == catalog.User || !account.IsNull() && people.Row(r).Value(field.Account).Equal(account) {
					recognize(r)
				}
			}
		}
	}
	if len(unknown) > 0 {
		return ActionSendElsewhere, nil
	}
	if len(unproven) > 0 {
		return ActionSendNewAddress, nil
	}
	return ActionSend, nil
}

// AuditScheduledExport is [Call.AuditExport] for the disclosed records, and also logs that a schedule emails them.
func (c *Call) AuditScheduledExport(ctx context.Context, schedule *crm.Record, to []string) error {
	send := c.auditEntry()
	if err := c.AuditExport("", nil); err != nil || c.auditState.policy == 0 {
		return err
	}
	_, err := c.App.cfg.Node.Read(ctx, Local, func(rd *store.Reader) (err error) {
		e := rd.Schema().EntityByID(schedule.Entity)
		send.Kind, send.Entity = KindSend, e.Name
		send.Records = slices.Insert(send.Records, 0, audit.Record{Entity: e.Name, ID: schedule.ID})
		send.Action, err = c.App.sendAction(rd, c.Actor, e, schedule, to)
		return err
	})
	if err != nil {
		return err
	}
	return c.App.cfg.Audit.Write(send)
}

// ScheduledRecipients returns the recipients that a report schedule had at a time, or nil if its history starts later.
func ScheduledRecipients(rd *store.Reader, e *crm.Entity, r *crm.Record, at time.Time) ([]string, error) {
	past, err := rd.History(r)
	for ; err == nil; r, past = r.BeforeLastChange(past[0]), past[1:] {
		if to := e.Row(r).Value(field.To); !to.IsNull() && !e.Row(r).Cell(field.To).Stamp.HLC.Time().After(at) {
			return addressesIn(to), nil
		}
		if len(past) == 0 {
			break
		}
	}
	return nil, err
}

func addressesIn(list crm.Value) (out []string) {
	for address := range strings.SplitSeq(list.Str(), ",") {
		if address = strings.TrimSpace(address); address != "" {
			out = append(out, address)
		}
	}
	return out
}

// QueuedRecipients returns the sorted addresses and fax numbers for which an activity was ever queued, as far as rd
// sees them. They come from its history, so editing or deleting the activity does not hide them, and an erasure does.
func QueuedRecipients(rd *store.Reader, e *crm.Entity, r *crm.Record) (out []string, err error) {
	past, err := rd.History(r)
	for ; err == nil; r, past = r.BeforeLastChange(past[0]), past[1:] {
		delivery := r.Cell(catalog.ActivityDelivery)
		for _, c := range r.Cells {
			if f := e.FieldByID(c.Field); delivery == nil || f == nil || !slices.Contains(recipientFields, f.Name) {
				continue
			}
			// A branch can receive the outcome of a message without the version in which it was queued.
			state := delivery.Value.Str()
			if state == catalog.DeliveryQueued || state != catalog.DeliveryDraft && c.Stamp.HLC <= delivery.Stamp.HLC {
				out = append(out, addressesIn(c.Value)...)
			}
		}
		if len(past) == 0 {
			break
		}
	}
	slices.Sort(out)
	return slices.Compact(out), err
}
