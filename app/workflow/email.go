package workflow

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/outgoing"
	"github.com/tradepost-crm/tradepost/app/template"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/locale"
	"github.com/tradepost-crm/tradepost/internal/mail/mailhtml"
	"github.com/tradepost-crm/tradepost/store"
)

// compileEmail checks the properties that only an email step has.
func (c *compiler) compileEmail(item string, s *step) {
	if s.Template == "" {
		c.require(s.Subject != "", item+".subject", "a value is required")
		c.require(s.Body != "", item+".body", "a value is required")
		s.translations = c.compileTranslations(item, s)
	} else {
		c.require(s.Subject+s.Body == "", item+".template", "give either a template, or a subject and a body")
	}
	c.require(s.Purpose == "" || s.Marketing, item+".purpose", "only a marketing email needs consent; set marketing, or remove the purpose")
	if s.ReplyTo != "" {
		s.replyTo = []recipientSource{c.compileRecipient(item+".reply_to", s.ReplyTo, true)}
		c.require(s.replyTo[0].role == "", item+".reply_to", "give one address, or a field such as owner")
	}
}

// checkEmailReferences checks the sender of an email step, and every translation of its template.
func checkEmailReferences(rd *store.Reader, env app.Env, s *step) (property string, err error) {
	if _, err := outgoing.ChooseSender(rd, env, actorOf(""), s.From); err != nil || s.Template == "" {
		return "from", err
	}
	_, findErr := template.Find(rd, s.Template, "")
	translations, err := template.Translations(rd, s.Template)
	for _, t := range translations {
		_, compileErr := compileTemplate(rd, s.target, t)
		err = cmp.Or(err, compileErr)
	}
	return "template", cmp.Or(findErr, err)
}

// An emailText is the content of an email step in one language.
type emailText struct {
	parts         mergeText          // all merge fields
	template      *template.Compiled // nil: subject and body apply
	subject, body mergeText
}

func plainText(subject, body mergeText) emailText {
	return emailText{parts: slices.Concat(subject, body), subject: subject, body: body}
}

func compileTemplate(rd *store.Reader, e *crm.Entity, t template.Template) (text emailText, err error) {
	if t.Subject == "" || t.Entity != "" && t.Entity != e.Name {
		return text, stepError("each translation of the template needs a subject, and must be for records of %s", e.Name)
	}
	if text.template, err = template.Compile(t); err != nil {
		return text, err
	}
	for _, f := range text.template.Fields() {
		text.parts = append(text.parts, textPart{field: f})
	}
	return text, text.template.Check(rd, e)
}

// templateParts returns the merge fields in all translations of a step's template, whoever s reads for.
func templateParts(s scope, st *step) (parts mergeText, err error) {
	if st.Template == "" {
		return nil, nil
	}
	rd, err := s.rd.As(app.ClusterActor, access.Read, s.now)
	if err != nil {
		return nil, err
	}
	translations, err := template.Translations(rd, st.Template)
	for _, t := range translations {
		if text, err := compileTemplate(rd, st.target, t); err == nil { // otherwise the step fails
			parts = append(parts, text.parts...)
		}
	}
	return parts, err
}

// emailTextFor returns the step's text in the language of s, and the scope that formats values to match it.
func emailTextFor(s scope, st *step) (emailText, scope, error) {
	if st.Template == "" {
		fm, err := s.pathScope().Formatter(s.locale)
		if text, ok := st.translations[fm.Locale.Language()]; ok {
			return text, s, err
		}
		return plainText(st.subject, st.body), s, err
	}
	t, err := template.Find(s.rd, st.Template, string(s.locale))
	if err != nil {
		return emailText{}, s, err
	}
	if l := locale.Parse(t.Language); l != "" && l.Language() != s.locale.Language() {
		s.locale = l
	}
	text, err := compileTemplate(s.rd, st.target, t)
	if err == nil {
		err = checkEditor(s, text.parts, t.Author)
	}
	return text, s, err
}

// render fills in the text. Without readers, it hides nothing.
func (t emailText) render(s scope, readers ...audience) (out outgoing.Original, err error) {
	fill := func(text mergeText) (_ string, err error) {
		for _, a := range readers {
			if text, err = a.mask(s, text); err != nil {
				return "", err
			}
		}
		return s.renderMessage(text)
	}
	if t.template != nil {
		out.Subject, out.HTML, err = t.template.Expand(func(f *template.Field) (string, error) { return fill(mergeText{{field: f}}) })
	} else if out.Subject, err = fill(t.subject); err == nil {
		out.Text, err = fill(t.body)
	}
	out.Subject = cmp.Or(subjectLine(out.Subject), "(no subject)")
	return out, err
}

// queueEmail queues the email for the next recipient who has none, and reports whether others remain. Each email takes an
// edit of its own, because it can be as large as an edit.
func queueEmail(a *app.App, x *execution) (more bool, err error) {
	queued := false
	for _, r := range x.to {
		id := effectID(causeOfEmail(x, r), x.step.path, crm.FoldCase(r.address))
		switch existing, err := x.rd.Record(catalog.Activity, id); {
		case err != nil:
			return false, err
		case existing != nil:
			continue
		case queued && !x.dryRun:
			return true, nil
		}
		m, err := composeEmail(x, r)
		if err != nil {
			return false, err
		}
		if m.ID = id; !queued { // for a dry run
			sent := cmp.Or(m.Original, &outgoing.Original{Subject: m.Subject, Text: m.Text, HTML: m.HTML})
			x.subject, x.body, queued = sent.Subject, cmp.Or(sent.Text, mailhtml.ToText(sent.HTML)), true
		}
		from, err := outgoing.Queue(a, x.rd, x.req, m)
		sender, senderErr := outgoing.ChooseSender(x.rd, a.Env(), actorOf(x.program.Name), from)
		if err := cmp.Or(err, senderErr, sender.Ready()); err != nil {
			return false, err
		}
	}
	return false, noteUnchecked(x)
}

// causeOfEmail returns what the step's email to r is sent once for. That is the run, except for the acknowledgment of a
// received email, which opens a case for each support mailbox that it is addressed to. The first is the parent of the others.
func causeOfEmail(x *execution, r recipient) crm.RecordID {
	c, created := x.rd.Row(x.record), x.record.Cell(crm.FieldCreatedAt)
	if x.record.Entity != catalog.Case || created == nil || c.Text(field.CreatedBy) != access.MailActor {
		return x.run
	}
	isWait := func(s api.WorkflowStepResult) bool { return s.Type == "wait" }
	isAtOnce := x.program.Trigger.Type != "date" && x.state.Origin.Rev == created.Stamp.Rev && !slices.ContainsFunc(x.state.Log, isWait)
	isRequester := strings.EqualFold(r.address, c.Text(field.RequesterEmail)) ||
		r.record != nil && r.record.ID == cmp.Or(c.Link(field.Contact), c.Link(field.Lead))
	if !isAtOnce || !isRequester {
		return x.run
	}
	first := x.record.ID
	if c.Has(field.ParentCase) && c.Cell(field.ParentCase).Stamp.Rev == created.Stamp.Rev {
		first = c.Link(field.ParentCase)
	}
	return first.Derive("workflow " + x.program.Name)
}

// composeEmail returns the step's email for one recipient. A user gets only the values that they may see, and anyone else
// the whole text or no email. The timeline also leaves out what some of its readers may not see.
func composeEmail(x *execution, r recipient) (m outgoing.Email, err error) {
	st := x.step
	user, err := userByEmail(x.rd, r.address)
	text, s, textErr := emailTextFor(x.forEmailTo(r.record).forReader(cmp.Or(user, r.record)), st)
	if err := cmp.Or(err, textErr); err != nil {
		return m, err
	}
	var readers []audience
	if user != nil {
		rd, err := x.rd.As(x.rd.Row(user).Text(field.Email), access.Read, x.now)
		if err != nil {
			return m, err
		}
		readers = append(readers, audienceOfReader(rd))
	} else if err := checkAddress(s, st, text.parts, r.address); err != nil {
		return m, err
	}
	e := x.rd.Schema().EntityByID(catalog.Activity)
	draft, draftErr := draftOf(x, e, activityValues(x.rd, map[string]crm.Value{field.Kind: crm.ChoiceValue("email")}))
	if x.record.Root.IsZero() && x.record.Entity != catalog.Case { // the email follows its recipient to any territory
		draft = nil
	}
	timeline := func(name string) audience { return audienceOfCell(x.scope, cell{e, e.Field(name), draft}) }
	sent, sentErr := text.render(s, readers...)
	shown, shownErr := text.render(s, append(readers, timeline(field.Subject), timeline(field.Body))...)
	sent.To, shown.To = r.address, r.addressFor(x.scope, timeline(field.Recipients))
	m = outgoing.Email{About: x.record, Workflow: x.program.Name, From: st.From, Marketing: st.Marketing, Purpose: st.Purpose,
		Step: stepKey(x.run, st.path), To: shown.To, Subject: shown.Subject, Text: shown.Text, HTML: shown.HTML}
	if sent != shown {
		m.Original = &sent
	}
	replyTo, err := eligibleRecipients(x.scope, st, st.replyTo)
	if len(replyTo) > 0 {
		if m.ReplyTo = replyTo[0].addressFor(x.scope, timeline(field.ReplyTo)); m.ReplyTo == hiddenText {
			err = stepError("the address in reply_to is hidden from some readers of the timeline; choose another")
		}
	}
	return m, cmp.Or(draftErr, sentErr, shownErr, err)
}
