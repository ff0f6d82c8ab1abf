package demo

import (
	"context"
	"fmt"
	netmail "net/mail"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/server/demo/mailserver"
	"github.com/tradepost-crm/tradepost/server/demo/sample"
)

const supportName = "Tradepost Supplies Support"

// writeConversations writes sample email with the contact of the salesperson's opportunity that closes last. A very
// small company may have no such contact, and then gets no email.
func (c *Cluster) writeConversations(ctx context.Context, cl *client.Client) error {
	query := client.Query{Filter: fmt.Sprintf("owner == %q && contact != null", sample.Salesperson.ID), Sort: "-close_date"}
	for deal, err := range cl.Records().List(ctx, "opportunity", query) {
		if err != nil {
			return err
		}
		contact, _, err := cl.Records().Get(ctx, "contact", deal.Text(field.Contact), client.ReadOptions{})
		if err != nil {
			return err
		}
		if contact.Text(field.Email) != "" {
			w := conversationWriter{c: c, api: cl, deal: deal, firstName: contact.Text(field.FirstName),
				customer: netmail.Address{
					Name:    contact.Text(field.FirstName) + " " + contact.Text(field.LastName),
					Address: contact.Text(field.Email),
				}}
			w.writeSales(ctx)
			w.writeSupport()
			return w.err
		}
	}
	return nil
}

// A conversationWriter writes backdated email with one customer. After an error, it writes nothing more.
type conversationWriter struct {
	c         *Cluster
	api       *client.Client
	deal      api.Record
	customer  netmail.Address
	firstName string
	err       error
}

func (w *conversationWriter) writeSales(ctx context.Context) {
	const signature = "\n\nBest regards,\nOlivia"
	former := "purchasing@" + mail.Domain(w.customer.Address)
	lost := w.sendFromDeal(ctx, 75*time.Hour, w.c.newID().String(), mailserver.Draft{To: former, Subject: "Supplier registration",
		Text: "Hello,\n\nCould you send me your supplier registration form?" + signature})
	w.send(75*time.Hour-time.Minute, lost.Bounce(former))

	thread := w.c.newID().String()
	offer := w.sendFromDeal(ctx, 50*time.Hour, thread, mailserver.Draft{
		To:      w.customer.String(),
		Subject: "Delivery schedule",
		Text: "Hello " + w.firstName + ",\n\nThank you for your time today. We can deliver everything at once, " +
			"or in three monthly shipments at the same price. Which do you prefer?" + signature,
	})
	reply := offer.Reply("Hello Olivia,\n\nThree shipments would be best, as we are short of space. " +
		"I have attached the split. Can you deliver before 10 a.m.?\n\n" + w.firstName)
	const shipments = "Shipment,Share,Location\n1,50%,Main warehouse\n2,30%,Main warehouse\n3,20%,Workshop\n"
	reply.Attachments = []mail.Attachment{{Name: "shipments.csv", Type: "text/csv", Data: []byte(shipments)}}
	received := w.send(27*time.Hour, reply)
	answer := received.Reply("Yes, our carrier can be there by 9 a.m. I will add that to the quote." + signature)
	confirmation := w.sendFromDeal(ctx, 3*time.Hour, thread, answer)
	w.send(3*time.Hour-time.Minute, confirmation.OutOfOffice(w.customer.String()))
}

func (w *conversationWriter) writeSupport() {
	request := w.send(30*time.Hour, mailserver.Draft{From: w.customer.String(), To: supportName + " <" + supportAddress + ">", Subject: "Packing slip missing",
		Text: "Hello,\n\nOur last delivery came without a packing slip, and we cannot book it in. Could you send a copy?\n\n" + w.firstName})
	const apology = "We are sorry about that. How many packages did you receive? " +
		"That will help us find the shipment.\n\n"
	answer := w.send(29*time.Hour, request.Reply(apology+supportName))
	w.send(28*time.Hour, answer.Reply("Four packages on one pallet. Thank you for the quick answer."))
}

func (w *conversationWriter) send(age time.Duration, d mailserver.Draft) (m mailserver.Message) {
	if d.Date = w.c.now().Add(-age); w.err == nil {
		m, w.err = w.c.mail.Send(d)
	}
	return m
}

// sendFromDeal also logs the email on the opportunity, as if the salesperson had sent it from there. The API for
// sending cannot backdate an email.
func (w *conversationWriter) sendFromDeal(ctx context.Context, age time.Duration, thread string, d mailserver.Draft) mailserver.Message {
	d.From = sample.Salesperson.Name + " <" + salesAddress + ">"
	m := w.send(age, d)
	if p := m.Parse(); w.err == nil {
		_, w.err = w.api.Records().Create(ctx, "activity", api.Fields{"kind": "email", "direction": "out", "done": true, "delivery": "sent", "at": p.Date,
			"subject": p.Subject, "body": p.Text, "sender": salesAddress, "mailbox": salesAddress, "recipients": m.To[0], "message_id": p.ID, "thread": thread,
			"owner": sample.Salesperson.ID.String(), "opportunity": w.deal.ID, "account": w.deal.Text(field.Account), "contact": w.deal.Text(field.Contact)}, 0)
	}
	return m
}
