// Package mailparse reads received email: headers, bodies, attachments, bounces and automatic replies.
// It does no I/O, and accepts any input.
package mailparse

import (
	"fmt"
	netmail "net/mail"
	"strings"
	"time"
	"unicode"

	"github.com/tradepost-crm/tradepost/crm/quoting"
	"github.com/tradepost-crm/tradepost/internal/mail"
)

// Limits on what [Parse] returns.
const (
	maxBodyBytes    = 2 << 20
	maxHeaderBytes  = 64 << 10
	maxSubjectBytes = 2000
	maxNameBytes    = 200 // a display name or file name
	maxIDBytes      = 250
	maxAddressBytes = 254
	maxAddresses    = 500
	maxReferences   = 100
)

// Message is a parsed email. Every string is valid UTF-8 without control characters, except that Text and HTML
// may contain \n and \t. A header that is missing or invalid leaves its field zero. Nothing is authenticated:
// the sender chose every value.
type Message struct {
	ID            string   // the Message-ID without angle brackets; at most 250 bytes
	References    []string // at most 100 distinct message IDs, oldest first; In-Reply-To is last
	From, ReplyTo netmail.Address
	To, Cc        []netmail.Address // at most 500 each
	Date          time.Time
	Subject       string // at most 2,000 bytes
	Text          string // derived from HTML where there is no plain text; at most 2 MiB
	HTML          string // not sanitized; at most 2 MiB

	// Attachments holds every part that is not the body, including inline images and attached messages. Data is
	// never converted to another charset. A name has 1 to 200 bytes and no directory.
	Attachments []mail.Attachment
	// Images were moved out of long HTML, so that they do not count toward its limit; see [ExtractImages].
	Images []mail.Attachment

	AutoReply bool    // an automatic response other than a bounce, such as an out-of-office notice
	Automated bool    // must not be answered automatically (RFC 3834): auto-replies, bounces, lists, no-reply senders
	Bounce    *Bounce // nil unless the message is a delivery report

	List        *List  // nil unless a mailing list or group distributed the message
	TradepostID string // the value of [mail.IDHeader]

	// AuthenticationFailed is set if a mail server reports that From may be forged, or if there are several From
	// addresses, of which the server may have checked another. If it is false, From may not have been checked at all.
	AuthenticationFailed bool

	// Problem says why content may have been lost. If it is not empty, keep the original.
	Problem string
}

// Parse parses an RFC 5322 message, in time and memory proportional to its size. It never fails: it returns
// what it could read, and sets [Message.Problem]. The data of an attachment may refer to raw.
func Parse(raw []byte) (m *Message) {
	m = &Message{}
	defer func() {
		// A panic in a decoder would otherwise stop the mailbox at this message after every restart.
		if p := recover(); p != nil {
			m.Automated, m.Problem = true, cleanLine(fmt.Sprint(panicProblem, p), maxNameBytes)
		}
	}()
	root := m.readParts(raw)
	m.readHeader(root.Header)
	b := m.readBody(root, new(2*maxBodyBytes))
	m.Text = strings.TrimSpace(m.limit(clean(b.text), maxBodyBytes, "the text"))
	m.HTML = strings.TrimSpace(m.limit(clean(b.html), maxBodyBytes, "the HTML"))
	m.Bounce = readBounce(m, root.Header)
	m.AutoReply = m.Bounce == nil && isAutoReply(m, root.Header)
	m.Automated = m.Bounce != nil || m.AutoReply || isAutomated(m, root.Header)
	if l := m.List; l != nil {
		l.ByPerson = m.Bounce == nil && !m.AutoReply && !isGenerated(m, root.Header) &&
			!unattendedSender.MatchString(l.Author.Address) && !mailSystem.MatchString(l.Author.Address)
	}
	return m
}

const panicProblem = "the parser failed: "

// SplitQuote separates the new text of a reply from the earlier message quoted below or above it, and trims
// the space around both. Quotes that are answered inline stay in reply, as does a text that is only a quote.
func SplitQuote(text string) (reply, quoted string) {
	lines := strings.Split(text, "\n")
	join := func(lines []string) string { return strings.TrimSpace(strings.Join(lines, "\n")) }
	if n := quoting.Leading(lines); n > 0 {
		return join(lines[n:]), join(lines[:n])
	}
	i := quoting.Trailing(lines)
	return join(lines[:i]), join(lines[i:])
}

// report sets Problem, unless there is an earlier one.
func (m *Message) report(problem string) {
	if m.Problem == "" {
		m.Problem = cleanLine(problem, maxNameBytes)
	}
}

// limit truncates s to n bytes, and reports a problem if that removes anything.
func (m *Message) limit(s string, n int, what string) string {
	if len(s) > n {
		m.report(fmt.Sprintf("%s is longer than %d bytes", what, n))
	}
	return truncate(s, n)
}

func truncate(s string, n int) string {
	if len(s) <= n {
		return s
	}
	return strings.ToValidUTF8(s[:n], "")
}

// clean returns s as valid UTF-8 with \n line endings, and no control characters other than \n and \t.
func clean(s string) string {
	return strings.Map(func(c rune) rune {
		switch {
		case c == '\r':
			return '\n'
		case c == '\ufeff', unicode.IsControl(c) && c != '\n' && c != '\t':
			return -1
		}
		return c
	}, strings.ReplaceAll(repairUTF8(s), "\r\n", "\n"))
}

// cleanLine is like clean for a single line of at most n bytes. It also removes the characters that change the
// direction of text, which can disguise a sender or a file extension.
func cleanLine(s string, n int) string {
	return strings.TrimSpace(truncate(strings.Map(func(c rune) rune {
		switch {
		case c == '\n', c == '\t', c == '\u2028', c == '\u2029':
			return ' '
		case unicode.Is(unicode.Bidi_Control, c):
			return -1
		}
		return c
	}, clean(strings.TrimSpace(s))), n))
}
