package mailparse

import (
	"mime"
	netmail "net/mail"
	"net/textproto"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/jhillyerd/enmime/v2"
	"golang.org/x/net/html/charset"

	"github.com/tradepost-crm/tradepost/internal/mail"
)

var (
	addressPattern = regexp.MustCompile(`\w[\w.+='%-]{0,63}@[\w-]+(\.[\w-]+)+`)
	bracketedID    = regexp.MustCompile(`<[^<>]+>`)
	wordDecoder    = mime.WordDecoder{CharsetReader: charset.NewReaderLabel}
)

func (m *Message) readHeader(h textproto.MIMEHeader) {
	for name, values := range h {
		for i, v := range values {
			h[name][i] = m.limit(repairUTF8(v), maxHeaderBytes, "a header")
		}
	}
	m.ID = first(messageIDs(h.Get("Message-Id")))
	m.References = references(h)
	from := m.addresses(h, "From")
	m.From, m.ReplyTo = first(from), first(m.addresses(h, "Reply-To"))
	m.AuthenticationFailed = len(from) > 1 || failsAuthentication(h.Values("Authentication-Results"), m.From.Address)
	m.To, m.Cc = m.addresses(h, "To"), m.addresses(h, "Cc")
	m.List, m.TradepostID = readList(m, h), first(messageIDs(h.Get(mail.IDHeader)))
	m.Date = parseDate(h.Get("Date"))
	m.Subject = m.limit(cleanLine(decodeWords(h.Get("Subject")), maxHeaderBytes), maxSubjectBytes, "the subject")
}

// decodeWords decodes RFC 2047 encoded words. It returns s if their charset is unknown.
func decodeWords(s string) string {
	if decoded, err := wordDecoder.DecodeHeader(s); err == nil {
		return decoded
	}
	return s
}

// addresses returns the addresses in all headers with a name.
func (m *Message) addresses(h textproto.MIMEHeader, name string) []netmail.Address {
	value := m.limit(strings.Join(h.Values(name), ", "), maxHeaderBytes, "a header")
	parsed, err := enmime.ParseAddressList(value)
	if err != nil {
		// Text outside angle brackets is a display name, even if it looks like an address.
		if bracketed := bracketedID.FindAllString(value, -1); name == "From" && bracketed != nil {
			value = bracketed[len(bracketed)-1]
		}
		for _, address := range addressPattern.FindAllString(value, -1) {
			parsed = append(parsed, &netmail.Address{Address: address})
		}
		if parsed == nil && name == "From" { // such as "MAILER-DAEMON"
			parsed = []*netmail.Address{{Name: strings.Trim(decodeWords(h.Get(name)), `<>" `)}}
		}
	}
	var list []netmail.Address
	for _, a := range parsed {
		if len(list) == maxAddresses || a.Address != cleanLine(a.Address, maxAddressBytes) {
			m.report("the " + name + " header has an invalid address or too many addresses")
			continue
		}
		list = append(list, netmail.Address{Name: cleanLine(a.Name, maxNameBytes), Address: a.Address})
	}
	return list
}

// messageIDs returns the IDs in a header value, without angle brackets.
func messageIDs(value string) []string {
	value = decodeWords(value) // RFC 2047 forbids it, but some programs encode an ID that is longer than a line
	found := bracketedID.FindAllString(value, -1)
	if words := strings.Fields(value); found == nil && len(words) == 1 {
		found = words
	}
	var ids []string
	for _, id := range found {
		if id = cleanLine(idPunctuation.Replace(id), maxIDBytes); id != "" {
			ids = append(ids, id)
		}
	}
	return ids
}

// idPunctuation includes spaces because some servers fold a long header in the middle of an ID.
var idPunctuation = strings.NewReplacer("<", "", ">", "", " ", "", "\t", "")

func references(h textproto.MIMEHeader) []string {
	parent := first(messageIDs(h.Get("In-Reply-To")))
	seen := map[string]bool{parent: true}
	var ids []string
	for _, id := range messageIDs(h.Get("References")) {
		if !seen[id] {
			ids, seen[id] = append(ids, id), true
		}
	}
	if parent != "" {
		ids = append(ids, parent)
	}
	if extra := len(ids) - maxReferences; extra > 0 {
		ids = slices.Delete(ids, 1, 1+extra) // the first one identifies the thread
	}
	return ids
}

// zoneOffsets replaces the zone names of RFC 5322 section 4.3, which package time reads as UTC.
var zoneOffsets = strings.NewReplacer(" EDT", " -0400", " EST", " -0500", " CDT", " -0500", " CST", " -0600",
	" MDT", " -0600", " MST", " -0700", " PDT", " -0700", " PST", " -0800")

// parseDate returns the time in UTC, or zero. A time without a zone is taken as UTC.
func parseDate(value string) time.Time {
	for _, zone := range []string{"", " +0000"} {
		if t, err := netmail.ParseDate(zoneOffsets.Replace(value) + zone); err == nil {
			return t.UTC()
		}
	}
	return time.Time{}
}

func first[T any](list []T) (v T) {
	if len(list) > 0 {
		v = list[0]
	}
	return v
}
