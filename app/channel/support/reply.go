package support

import (
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/outgoing"
	"github.com/tradepost-crm/tradepost/app/template"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/store"
)

// EmailReplies is an app.FollowUp that also emails each new portal message of the company to the case's customer.
// It adds nothing for history, for callers that cannot send email, or if there is no address or mail server.
func EmailReplies(a *app.App, c app.Caller, rd, unscoped *store.Reader, req *crm.Request) error {
	if access.IsCustomer(c.Actor) || c.Channel == app.Job || c.Channel == app.MCP {
		return nil
	}
	for i := range len(req.Ops) {
		op := &req.Ops[i]
		if op.Entity != catalog.Message || op.Kind != crm.OpCreate {
			continue
		}
		email, err := reply{a, c.Actor, rd, unscoped}.email(unscoped.Row(op.Draft()), req.Ops)
		if err != nil {
			return err
		}
		if email != nil && app.Authorize(rd, crm.Request{Actor: c.Actor, Ops: []crm.Op{*email}}) == nil {
			req.Ops = append(req.Ops, *email)
		}
	}
	return nil
}

// A reply builds the email for a portal message.
type reply struct {
	app          *app.App
	author       string
	rd, unscoped *store.Reader
}

// email returns nil if the message, which one of ops creates, is not emailed.
func (r reply) email(message crm.Row, ops []crm.Op) (*crm.Op, error) {
	id := message.Record.ID.Derive("email")
	for _, op := range ops {
		if op.Record == id { // a parked edit is applied again
			return nil, nil
		}
	}
	supportCase, err := template.Linked(r.rd, message, field.Case)
	if !supportCase.Exists() || message.Has(field.CreatedAt) {
		return nil, err
	}
	to, err := channel.CustomerOf(r.rd, supportCase.Record)
	if to.Address == "" || err != nil {
		return nil, err
	}
	from, ok, err := r.sender(supportCase.Record)
	if !ok {
		return nil, err
	}
	subject := "Re: " + strings.Join(strings.Fields(supportCase.Text(field.Subject)), " ")
	v, err := outgoing.ActivityValues(r.rd, api.NewEmail{
		From:    from,
		To:      []string{to.Address},
		Subject: outgoing.WithCaseToken(subject, supportCase.Text(field.Number)),
		Text:    message.Text(field.Body),
	}, supportCase.Record, id, r.app.Now())
	if err != nil {
		return nil, err
	}
	v[field.Channel] = crm.ChoiceValue(outgoing.PortalChannel)
	return new(v.Create(r.rd, catalog.Activity, id)), nil
}

// sender returns the case's mailbox if the author may use it, or else "" for the company's address. ok is false if there
// is certainly no server, which only a master knows.
func (r reply) sender(supportCase *crm.Record) (from string, ok bool, err error) {
	if from, err = outgoing.CaseMailbox(r.unscoped, supportCase); err != nil {
		return "", false, err
	}
	env := r.app.Env()
	s, err := outgoing.ChooseSender(r.unscoped, env, r.author, from)
	if crm.CodeOf(err) == crm.CodeForbidden {
		from = ""
		s, err = outgoing.CompanySender(r.unscoped, env)
	}
	return from, err == nil && (!env.Master || s.Ready() == nil), err
}
