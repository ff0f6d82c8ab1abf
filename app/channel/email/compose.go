package email

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/channel/document"
	"github.com/tradepost-crm/tradepost/app/company"
	"github.com/tradepost-crm/tradepost/app/outgoing"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/app/template"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/privacy"
	"github.com/tradepost-crm/tradepost/internal/mail/mailhtml"
	"github.com/tradepost-crm/tradepost/store"
)

// A Composer writes email at any node.
type Composer struct {
	Files records.Files
	PDF   func(context.Context, *app.Call, app.Ref) (app.File, error) // renders a sales document
}

// ComposeInput is the input of Compose.
type ComposeInput struct {
	Entity   string `query:"entity" required:"true" doc:"Entity of the record; activity for a reply"`
	Record   string `query:"record" required:"true" doc:"ID of the record"`
	Template string `query:"template" doc:"Name of a template"`
	ReplyAll bool   `query:"reply_all" doc:"In a reply, copy the other recipients"`
	Forward  bool   `query:"forward" doc:"Propose a forward of the email or case instead of a reply"`
}

func findRecord(rd *store.Reader, entity, id string) (*crm.Entity, *crm.Record, error) {
	parsed, err := app.ParseID("record", id)
	if err != nil {
		return nil, nil, err
	}
	return app.LiveRecord(rd, entity, parsed)
}

// Compose proposes the sender, the recipient and the text of an email about a record. It changes nothing.
func Compose(ctx context.Context, c *app.Call, in ComposeInput) (out api.EmailDraft, err error) {
	settings, err := company.ReadMail(ctx, c.App)
	if err != nil {
		return out, err
	}
	boxes, err := ListMailboxes(ctx, c, app.None{})
	if err != nil {
		return out, err
	}
	caseMailbox, err := caseMailboxOf(ctx, c, in)
	if err != nil {
		return out, err
	}
	err = c.Read(ctx, func(reader *app.Reader) error {
		rd := reader.Reader
		e, r, err := findRecord(rd, in.Entity, in.Record)
		if err != nil {
			return err
		}
		out.Entity, out.Record, out.To = e.Name, c.Disclose(e.Name, r.ID), []string{}
		if out.Language, err = template.Language(rd, e, r); err != nil {
			return err
		}
		if err := addAddressee(&out, reader, e.Row(r)); err != nil {
			return err
		}
		supportCase := r
		if e.ID != catalog.Case {
			if supportCase, err = rd.Record(catalog.Case, rd.Row(r).Link(field.Case)); err != nil {
				return err
			}
		}
		out.From = chooseSender(boxes.Items, caseMailbox, rd.Row(r).Text(field.Mailbox), supportCase != nil)
		out.NoServer = lacksServer(c.App.Env(), settings, out.From)
		ours := []string{settings.From().Address}
		for _, box := range boxes.Items {
			ours = append(ours, box.Address)
		}
		switch {
		case in.Forward:
			err = addForward(&out, reader, r)
		case channel.IsMessage(rd, r):
			addReply(&out, rd, r, in.ReplyAll, c.Actor, ours)
			if in.ReplyAll {
				err = includeCustomer(&out, rd, r)
			}
		case e.ID == catalog.Case:
			err = addCustomer(&out, reader, r, ours)
		}
		if err != nil {
			return err
		}
		if in.Template != "" {
			if err := addTemplate(&out, reader, in.Template, r); err != nil {
				return err
			}
		} else if document.Supports(e.Name) {
			if err := addCoverNote(&out, reader, app.Ref{Entity: e.Name, ID: r.ID}); err != nil {
				return err
			}
		}
		out.Subject = outgoing.WithCaseToken(cmp.Or(out.Subject, rd.Row(supportCase).Text(field.Subject)), rd.Row(supportCase).Text(field.Number))
		return addSignature(&out, rd)
	})
	switch id, _ := crm.ParseRecordID(out.Record); {
	case err != nil:
	case in.Forward && out.Original == nil:
		out.Original = new(api.Email)
		*out.Original, err = Get(ctx, c, app.ByID{ID: id})
	case len(out.Cc) > 0:
		out.Cc, err = withoutSupportMailboxes(ctx, c, out.Cc)
	}
	return out, err
}

// withoutSupportMailboxes also removes those that the caller cannot use.
func withoutSupportMailboxes(ctx context.Context, c *app.Call, addresses []string) (kept []string, err error) {
	err = queue.Read(ctx, c, func(rd *store.Reader) error {
		for _, address := range addresses {
			if box, err := findMailbox(rd, address); err != nil {
				return err
			} else if box == nil || box.Kind != api.MailboxSupport {
				kept = append(kept, address)
			}
		}
		return nil
	})
	return kept, err
}

// addAddressee addresses a draft to the customer of a record.
func addAddressee(out *api.EmailDraft, rd *app.Reader, about crm.Row) error {
	person, err := template.Addressee(rd.Reader, about)
	switch address := person.Text(field.Email); {
	case err != nil:
	case address != "":
		rd.Disclose(person.Entity.Name, person.Record.ID)
		out.To, out.OptedOut = []string{address}, person.Value(field.HasOptedOutOfEmail).Bool()
	case document.Supports(about.Entity.Name):
		err = addAccountRecipient(out, rd, person)
	}
	return err
}

func addSignature(out *api.EmailDraft, rd *store.Reader) error {
	user, err := template.Sender(rd)
	if out.Signature = user.Text(field.Signature); !strings.Contains(out.Signature, "</") {
		out.Signature = mailhtml.FromText(out.Signature)
	}
	out.Signature = mailhtml.Sanitize(out.Signature)
	return err
}

// caseMailboxOf is [outgoing.CaseMailbox] for the input's record. Compose reports a record that the caller cannot read.
func caseMailboxOf(ctx context.Context, c *app.Call, in ComposeInput) (address string, err error) {
	err = queue.Read(ctx, c, func(rd *store.Reader) (err error) {
		if _, r, findErr := findRecord(rd, in.Entity, in.Record); findErr == nil {
			address, err = outgoing.CaseMailbox(rd, r)
		}
		return err
	})
	return address, err
}

// chooseSender prefers the mailbox of the case, then that of the email, a support mailbox for a case, the user's own, and a
// shared one, so that the reply is received.
func chooseSender(boxes []api.Mailbox, ofCase, current string, isCase bool) string {
	preferred := []string{ofCase, current, api.MailboxPersonal, api.MailboxShared}
	if isCase {
		preferred = slices.Insert(preferred, 2, api.MailboxSupport)
	}
	for _, want := range preferred {
		if i := slices.IndexFunc(boxes, func(b api.Mailbox) bool { return b.CanSend && (b.Address == want || b.Kind == want) }); i >= 0 {
			return boxes[i].Address
		}
	}
	return ""
}

// addCustomer addresses the customer of a case, or else whoever first wrote in it.
func addCustomer(out *api.EmailDraft, rd *app.Reader, supportCase *crm.Record, ours []string) error {
	customer, customerErr := channel.CustomerOf(rd.Reader, supportCase)
	first, err := firstReceived(rd.Reader, supportCase.ID)
	if first != nil {
		rd.DiscloseRefs(first.Ref())
		out.To, out.ReplyTo = replyAddress(rd.Reader, first, ours)
	}
	if customer.Address != "" {
		out.To = []string{customer.Address}
	}
	return cmp.Or(customerErr, err)
}

// includeCustomer makes sure that a reply to all reaches the customer of its case, unless it answers a third party.
func includeCustomer(out *api.EmailDraft, rd *store.Reader, r *crm.Record) error {
	if row := rd.Row(r); !row.Has(field.Case) || row.Value(field.ThirdParty).Bool() {
		return nil
	}
	customer, err := channel.CustomerOf(rd, r)
	if customer.Address != "" && !slices.ContainsFunc(slices.Concat(out.To, out.Cc), customer.Has) {
		out.To = append(out.To, customer.Address)
	}
	return err
}

// firstReceived returns the earliest message that a case has received from its customer, or nil.
func firstReceived(rd *store.Reader, supportCase crm.RecordID) (first *crm.Record, err error) {
	e := rd.Schema().EntityByID(catalog.Activity)
	if e == nil || e.Field(field.Case) == nil || supportCase.IsZero() {
		return nil, nil
	}
	for r, err := range rd.Having(e, e.Field(field.Case), crm.LinkValue(supportCase)) {
		if err != nil {
			return nil, err
		}
		received := channel.IsMessage(rd, r) && !rd.Row(r).Value(field.ThirdParty).Bool() &&
			rd.Row(r).Text(field.Direction) == "in" && rd.Row(r).Text(field.Automatic) != "bounce"
		if received && (first == nil || r.Value(crm.FieldCreatedAt).Time().Before(first.Value(crm.FieldCreatedAt).Time())) {
			first = r
		}
	}
	return first, nil
}

// replyAddress returns the address, if any, that gets the replies to a received email, and another that the user may
// choose. Nothing authenticates Reply-To, so it is the default only if the sender is one of our own addresses.
func replyAddress(rd *store.Reader, r *crm.Record, ours []string) (to []string, alternative string) {
	row := rd.Row(r)
	isSender := func(address string) bool { return channel.Involves(rd, r, address, field.Sender) }
	sender, replyTo := channel.SplitAddresses(row.Value(field.Sender)), row.Text(field.ReplyTo)
	switch {
	case replyTo == "" || isSender(replyTo):
		return sender, ""
	case isSender(row.Text(field.RelayedBy)) || isSender(row.Text(field.Mailbox)) || slices.ContainsFunc(ours, isSender):
		return []string{replyTo}, ""
	}
	return sender, replyTo
}

func addReply(out *api.EmailDraft, rd *store.Reader, r *crm.Record, all bool, actor string, ours []string) {
	original := rd.Row(r)
	all = all && !original.Value(field.AuthenticationFailed).Bool() // a forger could copy themselves
	addresses := func(name string) []string { return channel.SplitAddresses(original.Value(name)) }
	to := addresses(field.Recipients)
	if original.Text(field.Direction) == "in" {
		to, out.ReplyTo = replyAddress(rd, r, ours)
	}
	if len(to) > 0 && original.Text(field.Automatic) != "bounce" {
		out.To = to
	}
	out.Subject = replySubject(original.Text(field.Subject))
	for _, a := range append(addresses(field.Recipients), addresses(field.Copies)...) {
		known := slices.Concat(out.To, out.Cc, addresses(field.Mailbox), addresses(field.RelayedBy), []string{actor, out.From})
		if all && !slices.ContainsFunc(known, func(k string) bool { return strings.EqualFold(k, a) }) {
			out.Cc = append(out.Cc, a)
		}
	}
}

func replySubject(subject string) string {
	subject = strings.ReplaceAll(subject, crm.ErasedText, privacy.Omission)
	if strings.HasPrefix(strings.ToLower(subject), "re:") {
		return subject
	}
	return "Re: " + subject
}

func addTemplate(out *api.EmailDraft, rd *app.Reader, name string, r *crm.Record) error {
	t, err := template.Find(rd.Reader, name, out.Language)
	if err != nil {
		return err
	}
	if link := rd.Row(r).Value(t.Entity); r.Entity == catalog.Activity && link.Kind() == crm.Link { // a reply about that record
		if _, r, err = app.LiveRecord(rd.Reader, t.Entity, link.Link()); err != nil {
			return err
		}
		rd.Disclose(t.Entity, r.ID)
	}
	if t.Entity != "" && t.Entity != rd.Schema().EntityByID(r.Entity).Name {
		return app.Invalid("template", "%q is for records of %s; choose another template", name, t.Entity)
	}
	zone, err := rd.App.Zone(rd.Reader, rd.Caller)
	if err != nil {
		return err
	}
	text, err := template.Render(rd, t, rd.Schema().EntityByID(r.Entity), r, rd.App.Now().In(zone))
	out.Subject, out.HTML, out.Missing = cmp.Or(out.Subject, text.Subject), text.HTML, text.Missing
	return err
}

// Create puts an email on the timeline of a record, and queues it unless it is a draft. The caller must be allowed to
// read the record and to create activities.
func (w Composer) Create(ctx context.Context, c *app.Call, in api.NewEmail) (out api.Email, err error) {
	if in.From == "" {
		if in.From, err = supportSender(ctx, c, in); err != nil {
			return out, err
		}
	}
	if err := checkSender(ctx, c, in.From); err != nil {
		return out, err
	}
	o, err := app.Query(ctx, c, func(rd *app.Reader) (original, error) { return originalOf(rd, in) })
	if err != nil {
		return out, err
	}
	file, err := w.generateFile(ctx, c, in, o)
	if err != nil {
		return out, err
	}
	whole := o.appendTo(in)
	whole.Draft = in.Draft || file.Content != nil
	written, err := c.WriteOne(ctx, func(rd *app.Reader, ed *app.Edit) error { return addEmail(rd, ed, whole, o.attachments) })
	if err != nil {
		return out, err
	}
	id := app.ByID{ID: written.Subject.ID}
	if file.ID = generatedFileID(id.ID); file.Content != nil {
		if err := w.Files.Put(ctx, c, app.Ref{Entity: "activity", ID: id.ID}, file); err != nil {
			return out, err
		}
	}
	if out, err = Get(ctx, c, id); err != nil || in.Draft || file.Content == nil || out.Delivery != catalog.DeliveryDraft {
		return out, err
	}
	c.IdempotencyKey = nil // it identifies the draft, and a draft is queued once
	return Send(ctx, c, id)
}

// supportSender returns the support mailbox that answers the case of an email, or "" if there is none that the caller may use.
func supportSender(ctx context.Context, c *app.Call, in api.NewEmail) (string, error) {
	address, err := caseMailboxOf(ctx, c, ComposeInput{Entity: in.Entity, Record: in.Record})
	if address == "" || err != nil {
		return "", err
	}
	boxes, err := ListMailboxes(ctx, c, app.None{})
	isUsable := func(b api.Mailbox) bool { return b.Address == address && b.Kind == api.MailboxSupport && b.CanSend }
	if !slices.ContainsFunc(boxes.Items, isUsable) {
		return "", err
	}
	return address, err
}

// generateFile returns the file that the node attaches to an email. It has no content if there is none.
func (w Composer) generateFile(ctx context.Context, c *app.Call, in api.NewEmail, o original) (records.NewFile, error) {
	if !in.AttachPDF {
		return records.NewFile{Name: "original.html", Content: o.file}, nil
	}
	id, err := app.ParseID("record", in.Record)
	if err != nil {
		return records.NewFile{}, err
	}
	pdf, err := w.PDF(ctx, c, app.Ref{Entity: in.Entity, ID: id})
	return records.NewFile{Name: pdf.Name, Content: pdf.Content, Source: in.Entity}, err
}

// addEmail builds the edit that creates an email, which includes the given files of other emails.
func addEmail(rd *app.Reader, ed *app.Edit, in api.NewEmail, included []api.Attachment) error {
	_, about, err := findRecord(rd.Reader, in.Entity, in.Record)
	if err != nil {
		return err
	}
	id := rd.App.NewID()
	v, err := outgoing.ActivityValues(rd.Reader, in, about, id, rd.App.Now())
	if err != nil {
		return err
	}
	err = includeFiles(rd, v, included, nil)
	ed.Intent, ed.Ops = "email.create", []crm.Op{v.Create(rd.Reader, catalog.Activity, id)}
	return err
}

// lacksServer reports whether an email certainly cannot be sent. A branch does not know whether a provider has a server.
func lacksServer(env app.Env, settings company.Mail, from string) bool {
	return from == "" && env.Master && settings.Ready() != nil
}

// checkSender reports early what would make the delivery fail.
func checkSender(ctx context.Context, c *app.Call, from string) error {
	settings, err := company.ReadMail(ctx, c.App)
	if err != nil {
		return err
	}
	if lacksServer(c.App.Env(), settings, from) {
		return outgoing.ErrNoServer
	}
	return queue.Read(ctx, c, func(rd *store.Reader) error {
		_, err := outgoing.ChooseSender(rd, c.App.Env(), c.Actor, from)
		return err
	})
}

// Send queues a draft, or a message that failed or whose outcome is unknown.
func Send(ctx context.Context, c *app.Call, in app.ByID) (api.Email, error) {
	m, err := Get(ctx, c, in)
	if err != nil || m.Delivery == catalog.DeliveryQueued {
		return m, err
	}
	m, err = changeDelivery(ctx, c, in, "email.send", func(rd *store.Reader, req *crm.Request, r *crm.Record) error {
		v := channel.Values{field.DeliveryNote: {}, field.At: crm.InstantValue(c.App.Now())}
		switch r.Value(catalog.ActivityDelivery).Str() {
		case catalog.DeliveryUnknown:
			v[field.MessageID] = crm.Value{} // see claim
		case catalog.DeliveryDraft, catalog.DeliveryFailed:
		default:
			return app.Invalid("delivery", "this message was already sent or received; write a new one")
		}
		outgoing.SetDelivery(rd, req, r, catalog.DeliveryQueued, v)
		return nil
	})
	if err == nil {
		_ = markQuoteSent(ctx, c, in.ID) // the quote stays a draft if the caller or a rule does not allow the change
	}
	return m, err
}

// generatedFileID is the ID of the result of generateFile.
func generatedFileID(email crm.RecordID) crm.RecordID { return email.Derive("pdf") }

// markQuoteSent changes the status of a draft quote whose PDF is attached to an email. It is an edit of its own, so that
// its rejection does not stop the email.
func markQuoteSent(ctx context.Context, c *app.Call, email crm.RecordID) error {
	req := crm.Request{Intent: "quote.patch"}
	err := c.Read(ctx, func(reader *app.Reader) error {
		rd := reader.Reader
		pdf, pdfErr := rd.Record(catalog.File, generatedFileID(email))
		r, err := rd.Record(catalog.Activity, email)
		if rd.Row(pdf).Text(field.Source) != "quote" || pdf.Deleted || err != nil {
			return cmp.Or(pdfErr, err)
		}
		quote, err := rd.Record(catalog.Quote, rd.Row(r).Link(field.Quote))
		if rd.Row(quote).Text(field.Status) == "draft" {
			if ops := []crm.Op{channel.Values{field.Status: crm.ChoiceValue("delivered")}.Patch(rd, quote)}; rd.PrecheckOps(ops) == nil {
				req.Ops = ops
			}
		}
		return err
	})
	if c.IdempotencyKey = nil; err == nil && len(req.Ops) > 0 {
		_, err = c.Commit(ctx, req)
	}
	return err
}

// Cancel makes a queued message a draft again. If the masters send it before they learn of this, it becomes sent.
func Cancel(ctx context.Context, c *app.Call, in app.ByID) (api.Email, error) {
	return changeDelivery(ctx, c, in, "email.cancel", func(rd *store.Reader, req *crm.Request, r *crm.Record) error {
		if r.Value(catalog.ActivityDelivery).Str() != catalog.DeliveryQueued || outgoing.IsClaimed(rd, r) {
			return app.Invalid("delivery", "this message is not waiting to be sent, so it cannot be canceled")
		}
		outgoing.SetDelivery(rd, req, r, catalog.DeliveryDraft, channel.Values{})
		return nil
	})
}

// CorrectInput is the input of Correct.
type CorrectInput struct {
	app.ByID
	Body api.EmailCorrection
}

// Correct changes an email that was certainly not sent. It keeps the attachments, and does not queue the email.
func Correct(ctx context.Context, c *app.Call, in CorrectInput) (api.Email, error) {
	return changeDelivery(ctx, c, in.ByID, "email.correct", func(rd *store.Reader, req *crm.Request, r *crm.Record) error {
		state := r.Value(catalog.ActivityDelivery).Str()
		if !channel.IsEmail(rd, r) || state != catalog.DeliveryDraft && state != catalog.DeliveryFailed {
			return app.Invalid("delivery", "only a draft or a failed email can be changed; cancel it first, or write a new one")
		}
		v, m := channel.Values{}, api.NewEmail{To: in.Body.To, Cc: in.Body.Cc, Bcc: in.Body.Bcc, Subject: in.Body.Subject, HTML: in.Body.HTML}
		if err := outgoing.SetContent(v, m); err != nil {
			return err
		}
		var deletions crm.Request
		err := correctFiles(&app.Reader{Reader: rd, Call: c}, &deletions, r, v)
		if err == nil {
			err = channel.MarkThirdParty(rd, v, r, false)
		}
		outgoing.SetDelivery(rd, req, r, state, v)
		req.Ops = append(req.Ops, deletions.Ops...)
		return err
	})
}

func changeDelivery(
	ctx context.Context, c *app.Call, in app.ByID, intent string,
	change func(*store.Reader, *crm.Request, *crm.Record) error,
) (api.Email, error) {
	_, err := c.WriteOne(ctx, func(rd *app.Reader, ed *app.Edit) error {
		_, r, err := app.LiveRecord(rd.Reader, "activity", in.ID)
		if err != nil {
			return err
		}
		ed.Intent = intent
		return change(rd.Reader, &ed.Request, r)
	})
	if err != nil {
		return api.Email{}, err
	}
	return Get(ctx, c, in)
}
