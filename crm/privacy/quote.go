package privacy

import (
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/privacy/disclosure"
	"github.com/tradepost-crm/tradepost/crm/privacy/mention"
)

// replyPrefix matches the start of the subject of a reply or a forward, such as "Re:" or "TR :".
var replyPrefix = regexp.MustCompile(`^(\[[^\]]*\] *)?\pL{1,4}[ \x{a0}]?:`)

// textFields are the fields that hold the plain text of a message, by entity.
var textFields = map[string]string{"activity": field.Body, "message": field.Body, "case": field.Description,
	"held_email": field.Preview}

// addQuotes adds the matches for what other records quote from the person's messages. It searches the rest of their
// conversations, and the records that mention the person, as a forward does. That may be the only copy of a message.
func (s *search) addQuotes() error {
	var texts, exportedTexts, subjects []string
	var conversations []crm.Row
	seen := map[string]bool{}
	for _, i := range s.Items {
		isNote := i.Entity.Name == "activity" && !i.Has(field.Direction)
		if textFields[i.Entity.Name] == "" || isNote || !i.isOwn() || slices.Contains(s.opts.Excluded, i.Subject()) {
			continue
		}
		if texts = append(texts, i.Text(textFields[i.Entity.Name])); startsConversation(i.Row) {
			subjects = append(subjects, fullSubject(i.Row))
		}
		if !s.isSentToThirdParty(i) {
			exportedTexts = append(exportedTexts, i.Text(textFields[i.Entity.Name]))
		}
		rows, err := s.conversationOf(i.Row, seen)
		if err != nil {
			return err
		}
		conversations = append(conversations, rows...)
	}
	for _, found := range s.mentions {
		chosen := slices.DeleteFunc(s.person.Matcher.AttributedSubjects(found.Text(textFields[found.Entity.Name])), replyPrefix.MatchString)
		if len(chosen) == 0 {
			continue
		}
		rows, err := s.conversationOf(found.Row, seen)
		if err != nil {
			return err
		}
		subjects, conversations = append(subjects, chosen...), append(conversations, rows...)
	}
	quotes, searched := mention.NewQuotes(s.person.Matcher, texts, subjects), map[crm.RecordRef]bool{}
	exported := mention.NewQuotes(s.person.Matcher, exportedTexts, subjects)
	examine := func(r crm.Row, inConversation bool) {
		ref := r.Record.Ref()
		if known := s.byRef[ref]; searched[ref] || textFields[r.Entity.Name] == "" || known != nil && known.isOwn() {
			return
		}
		searched[ref] = true
		if matches := s.quotesIn(quotes, exported, r, inConversation); len(matches) > 0 {
			s.mentions = append(s.mentions, Item{Row: r, Matches: matches})
		}
	}
	var mentions []crm.Row
	for _, found := range s.mentions {
		mentions = append(mentions, found.Row)
	}
	for i, rows := range [][]crm.Row{conversations, mentions} {
		cases, err := s.casesOf(rows)
		if err != nil {
			return err
		}
		for _, r := range slices.Concat(rows, cases, s.heldCopiesOf(rows)) {
			examine(r, i == 0)
		}
	}
	for _, r := range s.held {
		if ref := r.Record.Ref(); !searched[ref] && s.byRef[ref] == nil && !r.Has(field.Activity) {
			s.offerHeldSubject(quotes, r)
		}
	}
	return nil
}

// heldCopiesOf returns the held emails that stand for the activities among rows. One from a second mailbox has no link.
func (s *search) heldCopiesOf(rows []crm.Row) (copies []crm.Row) {
	summary := func(r crm.Row) [2]string { return [2]string{r.Text(field.Sender), r.Text(field.Subject)} }
	ids, summaries := map[crm.RecordID]bool{}, map[[2]string]bool{}
	for _, r := range rows {
		if r.Entity.Name == "activity" {
			ids[r.Record.ID], summaries[summary(r)] = true, true
		}
	}
	for _, r := range s.held {
		if ids[r.Link(field.Activity)] || !r.Has(field.Activity) && summaries[summary(r)] {
			copies = append(copies, r)
		}
	}
	return copies
}

// offerHeldSubject adds an uncertain match if a reply or a forward that was not stored has one of the person's subjects.
// Nothing shows which conversation it belongs to.
func (s *search) offerHeldSubject(quotes *mention.Quotes, r crm.Row) {
	f, subject := r.Field(field.Subject), r.Text(field.Subject)
	if !replyPrefix.MatchString(subject) {
		return
	}
	for _, found := range quotes.InSubject(subject) {
		m := s.newMatch(r, Match{Match: found, Field: f, Reason: disclosure.Ambiguous, cell: f.ID})
		s.mentions = append(s.mentions, Item{Row: r, Matches: []Match{m}})
	}
}

// casesOf returns the cases that may have copied their subject from the activities among rows. An email to two mailboxes
// links to one case, and opens a child of it with the same subject.
func (s *search) casesOf(rows []crm.Row) (cases []crm.Row, _ error) {
	seen := map[crm.RecordRef]bool{}
	for _, r := range rows {
		if r.Entity.Name != "activity" || seen[s.view.link(r, field.Case)] {
			continue
		}
		seen[s.view.link(r, field.Case)] = true
		c, err := s.view.load(s.view.link(r, field.Case))
		if err != nil {
			return nil, err
		} else if c.Record == nil {
			continue
		}
		cases = append(cases, c)
		for child, err := range s.view.linking(c.Entity, c.Field(field.ParentCase), c.Record.ID) {
			if err != nil {
				return nil, err
			}
			if row := c.Entity.Row(child); row.Text(field.Origin) == "email" && row.Text(field.Subject) == c.Text(field.Subject) {
				cases = append(cases, row)
			}
		}
	}
	return cases, nil
}

// maxSubjectBytes is the length at which the subject of a received email is cut.
const maxSubjectBytes = 255

// fullSubject returns the subject of an email or a case. If it was too long for its field, it is the first line of the text.
func fullSubject(r crm.Row) string {
	subject := r.Text(field.Subject)
	line, _, _ := strings.Cut(r.Text(textFields[r.Entity.Name]), "\n")
	if len(line) > maxSubjectBytes && len(subject) >= maxSubjectBytes-utf8.UTFMax && strings.HasPrefix(line, subject) {
		return line
	}
	return subject
}

// startsConversation reports whether the person chose the subject of r, one of their own records.
func startsConversation(r crm.Row) bool {
	isFirst := trimmedText(r, field.Direction) == "in" && !r.Has(field.References) && !replyPrefix.MatchString(r.Text(field.Subject))
	return r.Entity.Name == "case" || isFirst
}

// conversationOf returns the activities with the case or the thread of r, unless seen has that case or thread.
func (s *search) conversationOf(r crm.Row, seen map[string]bool) (rows []crm.Row, _ error) {
	e := s.view.Schema().Entity("activity")
	for _, name := range []string{field.Case, field.Thread} {
		v := r.Value(name)
		if r.Entity.Name == name {
			v = crm.LinkValue(r.Record.ID)
		}
		if v.IsNull() || seen[name+v.String()] {
			continue
		}
		seen[name+v.String()] = true
		for other, err := range s.view.Having(e, e.Field(name), v) {
			if err != nil {
				return nil, err
			}
			rows = append(rows, e.Row(other))
		}
	}
	return rows, nil
}

// quotesIn returns the matches for quotes in r. An export has only those that exported finds too.
func (s *search) quotesIn(quotes, exported *mention.Quotes, r crm.Row, inConversation bool) (out []Match) {
	add := func(name string, whole *crm.Value, found ...mention.Match) {
		for _, m := range found {
			f := r.Field(name)
			out = append(out, s.newMatch(r, Match{Match: m, Field: f, Reason: disclosure.Reason(m.Doubt), cell: f.ID, whole: whole}))
		}
	}
	name := textFields[r.Entity.Name]
	add(name, nil, slices.DeleteFunc(quotes.InText(r.Text(name), r.Has(field.Delivery)), isPlaceholder)...)
	if i := slices.IndexFunc(out, isCertain); i >= 0 {
		for j := range out {
			if isCertain(out[j]) {
				out[j].disclosed = []string{}
			}
		}
		for _, m := range exported.InText(r.Text(name), r.Has(field.Delivery)) {
			if m.Doubt == "" {
				out[i].disclosed = append(out[i].disclosed, m.Text)
			}
		}
	}
	subject := r.Text(field.Subject)
	mayRepeatSubject := inConversation || replyPrefix.MatchString(subject)
	if full := fullSubject(r); mayRepeatSubject && full != subject {
		add(name, nil, quotes.InSubject(full)...)
	}
	if slices.ContainsFunc(out, Match.Applies) && r.Has(field.HTML) {
		add(field.HTML, new(crm.Value), mention.Match{}) // it repeats the text, without the marks that show a quote
	}
	if mayRepeatSubject {
		add(field.Subject, nil, quotes.InSubject(subject)...)
	}
	return out
}

func isCertain(m Match) bool { return m.Reason == "" }

// isPlaceholder reports whether a passage has nothing but what earlier erasures left.
func isPlaceholder(m mention.Match) bool {
	return strings.Trim(strings.ReplaceAll(m.Text, crm.ErasedText, ""), "> \t\r\n") == ""
}
