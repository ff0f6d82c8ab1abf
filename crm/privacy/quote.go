package privacy

import (
	"regexp"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/privacy/mention"
)

// replyPrefix matches the start of the subject of a reply or a forward, such as "Re:" or "TR :".
var replyPrefix = regexp.MustCompile(`^(\[[^\]]*\] *)?\pL{1,4}[ \x{a0}]?:`)

// textFields are the fields that hold the plain text of a message, by entity.
var textFields = map[string]string{"activity": field.Body, "message": field.Body, "case": field.Description}

// addQuotes adds the matches for what other records quote from the person's messages. It searches the rest of their
// conversations, and the records that mention the person, as a forward does.
func (s *search) addQuotes() error {
	var texts, subjects []string
	var conversations []crm.Row
	seen := map[string]bool{}
	for _, i := range s.Items {
		isNote := i.Entity.Name == "activity" && !i.Has(field.Direction)
		if textFields[i.Entity.Name] == "" || isNote || !i.isOwn() || slices.Contains(s.opts.Excluded, i.Subject()) {
			continue
		}
		if texts = append(texts, i.Text(textFields[i.Entity.Name])); startsConversation(i.Row) {
			subjects = append(subjects, i.Text(field.Subject))
		}
		rows, err := s.conversationOf(i.Row, seen)
		if err != nil {
			return err
		}
		conversations = append(conversations, rows...)
	}
	for _, found := range s.mentions {
		if text, subject := s.originalIn(found.Row); text != "" {
			texts, subjects = append(texts, text), append(subjects, subject)
		}
	}
	quotes, searched := mention.NewQuotes(s.person.Matcher, texts, subjects), map[crm.RecordRef]bool{}
	examine := func(r crm.Row, inConversation bool) {
		ref := r.Record.Ref()
		if known := s.byRef[ref]; searched[ref] || textFields[r.Entity.Name] == "" || known != nil && known.isOwn() {
			return
		}
		searched[ref] = true
		if matches := quotesIn(quotes, r, inConversation); len(matches) > 0 {
			s.mentions = append(s.mentions, Item{Row: r, Matches: matches})
		}
	}
	for _, r := range conversations {
		examine(r, true)
	}
	for _, found := range slices.Clone(s.mentions) {
		examine(found.Row, false)
	}
	return nil
}

// originalHeaders matches the headers that Tradepost puts above the email that a user forwards or quotes, in any language:
// the sender, the time, and then the subject and the recipients. It captures the sender and the value of the third.
var originalHeaders = regexp.MustCompile(
	`(?m)^[^:\n]{1,30}: (\S+@\S+)\n[^:\n]{1,30}: .* \d\d:\d\d \S+\n(?:[^:\n]{1,30}: (.*)\n)?(?:[^:\n]{1,30}: .*\n)*`)

// originalIn returns the text of the person's email that a user has forwarded or quoted in r, and its subject if the person
// chose it. The email itself may have been erased before an offline branch sent r. Its text runs to the end of r.
func (s *search) originalIn(r crm.Row) (text, subject string) {
	if r.Entity.Name != "activity" || !r.Has(field.Delivery) {
		return "", ""
	}
	body := r.Text(field.Body)
	headers := originalHeaders.FindStringSubmatch(body)
	if headers == nil {
		return "", ""
	}
	if m, ok := s.person.Matcher.Value(crm.EmailValue(headers[1])); !ok || m.Doubt != "" {
		return "", ""
	}
	if third := headers[2]; !replyPrefix.MatchString(third) && !strings.Contains(third, "@") {
		subject = third
	}
	_, text, _ = strings.Cut(body, headers[0])
	return text, subject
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

func quotesIn(quotes *mention.Quotes, r crm.Row, inConversation bool) (out []Match) {
	add := func(name string, whole *crm.Value, found ...mention.Match) {
		for _, m := range found {
			out = append(out, Match{Match: m, Field: r.Field(name), cell: r.Field(name).ID, whole: whole})
		}
	}
	name := textFields[r.Entity.Name]
	if add(name, nil, quotes.InText(r.Text(name))...); len(out) > 0 && r.Has(field.HTML) {
		add(field.HTML, new(crm.Value), mention.Match{}) // it repeats the text, without the marks that show a quote
	}
	if subject := r.Text(field.Subject); inConversation || replyPrefix.MatchString(subject) {
		add(field.Subject, nil, quotes.InSubject(subject)...)
	}
	return out
}
