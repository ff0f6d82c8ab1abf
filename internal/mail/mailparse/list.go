package mailparse

import (
	netmail "net/mail"
	"net/textproto"
	"slices"
	"strings"
)

// A List describes the mailing list or group that distributed a message.
type List struct {
	// Address is where its members post. It may be empty.
	Address string
	// ByPerson is set if only the list's own headers make the message [Message.Automated].
	ByPerson bool
	// IsSender is set if From seems to be the list's address, which replaces the author's so that DMARC passes.
	IsSender bool
	// Author is who the headers say wrote the message, apart from From and Reply-To. It may be empty.
	Author netmail.Address
	// AuthorChecked is set if Author is as reliable as a From header, provided that the list in From is trusted.
	AuthorChecked bool
}

// readList returns nil unless the message came through a list. List-Unsubscribe does not count, because services that
// send a website's email add it too.
func readList(m *Message, h textproto.MIMEHeader) *List {
	if !hasAny(h, "List-Id", "List-Post", "Mailing-List") && keyword(h.Get("Precedence")) != "list" {
		return nil
	}
	is := func(a netmail.Address) func(netmail.Address) bool {
		return func(b netmail.Address) bool { return strings.EqualFold(a.Address, b.Address) }
	}
	from := strings.ToLower(m.From.Address)
	authors := slices.Concat(m.addresses(h, "X-Original-From"), m.addresses(h, "X-Original-Sender"))
	id := strings.Replace(bracketedID.FindString(h.Get("List-Id")), ".", "@", 1)
	l := &List{Author: first(authors), Address: addressPattern.FindString(h.Get("List-Post") + " " + id)}
	l.IsSender = strings.Contains(strings.ToLower(h.Get("List-Post")), "<mailto:"+from+">") ||
		strings.Contains(strings.ToLower(h.Get("List-Id")), "<"+strings.Replace(from, "@", ".", 1)+">") ||
		slices.ContainsFunc(slices.Concat(m.To, m.Cc), is(m.From))
	if hasAny(h, "X-Mailman-Version") { // it passes on the headers above as the author wrote them
		if l.Author = (netmail.Address{}); len(m.Cc) == 1 && is(m.From)(m.ReplyTo) {
			l.Author = m.Cc[0] // where it puts the author if replies go to the list
		}
		return l
	}
	l.AuthorChecked = len(authors) > 0 && len(slices.DeleteFunc(authors, is(l.Author))) == 0 &&
		!m.AuthenticationFailed && authenticatesAuthor(h, from, l.Author.Address)
	return l
}

// authenticatesAuthor reports whether the list found nothing wrong with the author, and the receiving server confirms
// the list. If that server checks nothing, the author's own address would be just as easy to forge.
func authenticatesAuthor(h textproto.MIMEHeader, list, author string) bool {
	if failsAuthentication(h.Values("X-Original-Authentication-Results"), author) {
		return false
	}
	results := commentOrQuote.ReplaceAllString(h.Get("Authentication-Results"), " ")
	confirmed := slices.ContainsFunc(parseChecks(results), func(c check) bool { return c.confirms(list) })
	return results == "" || confirmed && hasAny(h, "X-Original-Authentication-Results")
}
