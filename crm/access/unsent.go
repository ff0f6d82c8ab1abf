package access

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

// MailActor makes the edits that record deliveries and store received email.
const MailActor = "mail"

// MessageContent lists the fields of an activity that decide what is sent to whom.
var MessageContent = []string{"kind", "subject", "body", "html", "recipients", "copies", "blind_copies", "number", "mailbox"}

var (
	messageHeaders = []string{"sender", "reply_to", "references", "thread", "automatic"}
	messageState   = []string{"delivery", "message_id"}
	fileContent    = []string{"record", "name", "type", "sha256"}
	unsentStates   = []string{"draft", "queued", "failed", "unknown"} // each can still lead to a delivery
)

// checkUnsentMessages lets only its creator change or send an unsent email or fax, whatever the roles allow. It compares
// records instead of ops, and so also covers merges. Linking and deleting the message follow the roles.
func checkUnsentMessages(d *decide.Draft) error {
	if actor := d.Mutation().Actor; d.AtMaster() && (actor == MailActor || actor == "cluster") {
		return nil
	}
	for was, now := range d.Changes() {
		messages, err := changedMessages(d, was, now)
		if err != nil {
			return err
		}
		for _, m := range messages {
			if !slices.Contains(unsentStates, namedValue(d.Schema(), m, "delivery").Str()) {
				continue
			}
			if ok, err := isByCreator(d, m); err != nil {
				return err
			} else if !ok {
				return d.Refuse(&crm.Error{Code: crm.CodeForbidden, Item: "activity",
					Message: "only its author can change or send this message; write a new one"})
			}
		}
	}
	return nil
}

// changedMessages returns the activities whose content, files or delivery are affected by the change of a record.
func changedMessages(d *decide.Draft, was, now *crm.Record) (messages []*crm.Record, err error) {
	schema := d.Schema()
	switch e := schema.EntityByID(now.Entity); {
	case e == nil:
	case e.Name == "activity" && was != nil:
		isAutomatic := was.Value(crm.FieldCreatedBy).Str() == MailActor // no author could send it again
		requeued := was.Deleted && !now.Deleted && namedValue(schema, now, "delivery").Str() == "queued"
		if differ(schema, was, now, MessageContent...) || differ(schema, was, now, messageHeaders...) ||
			!isAutomatic && (requeued || differ(schema, was, now, messageState...)) {
			return []*crm.Record{was, now}, nil
		}
	case e.Name == attachmentEntity:
		edited := was == nil || differ(schema, was, now, fileContent...)
		if !edited && was.Deleted == now.Deleted {
			return nil, nil
		}
		for _, file := range []*crm.Record{was, now} {
			if namedValue(schema, file, "entity").Str() != "activity" {
				continue
			}
			m, err := attachedTo(schema, rowOf(file), d.Record)
			if err != nil {
				return nil, err
			}
			namesFile := func(op crm.Op) bool { return op.Ref() == file.Ref() }
			if m != nil && (edited || slices.ContainsFunc(d.Mutation().Ops, namesFile)) { // else it follows its parent
				messages = append(messages, m)
			}
		}
	}
	return messages, nil
}

// isByCreator reports whether the creator of r makes the mutation. A branch can claim any actor, so it must be the one
// where r was created, or one where the creator may sign in.
func isByCreator(d *decide.Draft, r *crm.Record) (bool, error) {
	author, created := Author{d.Mutation().Actor, d.Mutation().Node}, r.Cell(crm.FieldCreatedBy)
	if created == nil {
		return false, nil
	}
	if creator := crm.FoldCase(created.Value.Str()); creator != crm.FoldCase(author.Actor) {
		user, err := (&Scope{view: d.Before()}).userOf(d.Schema().Entity("user"), author.Actor)
		if !slices.Contains(namedValue(d.Schema(), user, "former_emails").Set(), creator) {
			return false, err
		}
	}
	if d.AtMaster() || d.Optimistic() || created.Stamp.Node == author.Node {
		return true, nil
	}
	return author.IsPlausible(d.Before())
}

// namedValue returns the value of a field. It is empty if r is nil or has no such field.
func namedValue(s *crm.Schema, r *crm.Record, field string) crm.Value {
	if r != nil {
		if f := s.EntityByID(r.Entity).Field(field); f != nil {
			return r.Value(f.ID)
		}
	}
	return crm.Value{}
}

// differ reports whether two records differ in one of the fields.
func differ(s *crm.Schema, a, b *crm.Record, fields ...string) bool {
	return slices.ContainsFunc(fields, func(f string) bool { return !namedValue(s, a, f).Equal(namedValue(s, b, f)) })
}
