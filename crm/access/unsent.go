package access

import (
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// MailActor makes the edits that record deliveries and store received email.
const MailActor = "mail"

// MessageContent lists the fields of an activity that decide what is sent to whom.
var MessageContent = []string{field.Kind, field.Subject, field.Body, field.HTML, field.Recipients,
	field.Copies, field.BlindCopies, field.Number, field.Mailbox, field.IncludedFiles}

var (
	messageHeaders = []string{field.Sender, field.ReplyTo, field.References, field.Thread, field.Automatic,
		field.Marketing, field.Purpose, field.WorkflowStep}
	messageState = []string{field.Delivery, field.MessageID}
	fileContent  = []string{field.Record, field.Name, field.Type, field.SHA256}
	unsentStates = []string{"draft", "queued", "failed", "unknown"} // each can still lead to a delivery
)

// checkUnsentMessages lets only its author change or send an unsent email or fax, whatever the roles allow. It compares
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
			if !slices.Contains(unsentStates, d.Schema().Row(m).Text(field.Delivery)) {
				continue
			}
			if ok, err := isByAuthor(d, m); err != nil {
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
		requeued := was.Deleted && !now.Deleted && schema.Row(now).Text(field.Delivery) == "queued"
		if differ(schema, was, now, MessageContent...) || differ(schema, was, now, messageHeaders...) ||
			!isAutomatic(schema, was) && (requeued || differ(schema, was, now, messageState...)) {
			return []*crm.Record{was, now}, nil
		}
	case e.Name == attachmentEntity:
		edited := was == nil || differ(schema, was, now, fileContent...)
		if !edited && was.Deleted == now.Deleted {
			return nil, nil
		}
		for _, file := range []*crm.Record{was, now} {
			if schema.Row(file).Text(field.Entity) != "activity" {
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

// isAutomatic reports whether no person is the author of a message. The roles then decide who can cancel or send it.
func isAutomatic(s *crm.Schema, r *crm.Record) bool {
	creator := r.Value(crm.FieldCreatedBy).Str()
	isProgram := crm.IsWorkflowActor(creator) || IsServiceAccount(creator)
	return creator == MailActor || isProgram && ownerCell(s, r) == nil
}

func ownerCell(s *crm.Schema, r *crm.Record) *crm.Cell {
	if f := s.EntityByID(r.Entity).Field(field.Owner); f != nil {
		return r.Cell(f.ID)
	}
	return nil
}

// isAuthor reports whether the actor created r, or is the owner for whom a program created it.
func isAuthor(v crm.View, r *crm.Record, actor string) (bool, error) {
	created := r.Cell(crm.FieldCreatedBy)
	if created == nil {
		return false, nil
	}
	creator := crm.FoldCase(created.Value.Str())
	if creator == crm.FoldCase(actor) {
		return true, nil
	}
	scope, users := &Scope{view: v}, v.Schema().Entity("user")
	user, err := scope.userOf(users, actor)
	if user == nil {
		return false, err
	}
	if !strings.Contains(creator, "@") {
		owner := ownerCell(v.Schema(), r)
		return owner != nil && owner.Stamp == created.Stamp && owner.Value.Link() == user.ID, nil
	}
	if holder, err := scope.userOf(users, creator); holder != nil || err != nil { // an address can be reused
		return false, err
	}
	return slices.Contains(v.Schema().Row(user).Value(field.FormerEmails).Set(), creator), nil
}

// isByAuthor reports whether the author of r makes the mutation. A branch can claim any actor, so it must be the one
// where r was created, or one where the author may sign in.
func isByAuthor(d *decide.Draft, r *crm.Record) (bool, error) {
	author, created := Author{d.Mutation().Actor, d.Mutation().Node}, r.Cell(crm.FieldCreatedBy)
	if ok, err := isAuthor(d.Before(), r, author.Actor); !ok {
		return false, err
	}
	if d.AtMaster() || d.Optimistic() || created.Stamp.Node == author.Node {
		return true, nil
	}
	return author.IsPlausible(d.Before())
}

// differ reports whether two records differ in one of the fields.
func differ(s *crm.Schema, a, b *crm.Record, fields ...string) bool {
	return slices.ContainsFunc(fields, func(f string) bool { return !s.Row(a).Value(f).Equal(s.Row(b).Value(f)) })
}
