package mailparse

import (
	"bufio"
	"cmp"
	"net/textproto"
	"regexp"
	"slices"
	"strings"

	"github.com/jhillyerd/enmime/v2"
)

// Bounce is a delivery report: an RFC 3464 delivery status notification, a mail system's notice in prose, or an RFC 5965
// feedback report. Anyone can forge one, so act on it only if MessageID identifies a message that was sent to the
// recipient.
type Bounce struct {
	MessageID  string             // of the original message; empty if the report does not say
	Recipients []BouncedRecipient // at least one
	Complaint  bool               // the recipient reported the message as spam; see Complainant
}

// BouncedRecipient is the delivery status for one recipient.
type BouncedRecipient struct {
	Address    string // empty if the report does not say
	Action     string // in lowercase: failed, delayed, delivered, relayed or expanded
	Status     string // an RFC 3463 code such as "5.1.1", or empty
	Diagnostic string // the server's explanation; at most 500 bytes
}

// Failed reports whether delivery to any recipient has been given up, rather than delayed or completed.
func (b Bounce) Failed() bool {
	return slices.ContainsFunc(b.Recipients, func(r BouncedRecipient) bool { return r.Action == "failed" })
}

// Invalid reports whether the address is permanently undeliverable, and should be suppressed. It is false for
// a full mailbox, a timeout, and a rejection of the sender or the content.
func (r BouncedRecipient) Invalid() bool {
	if r.Action != "failed" || r.Address == "" || otherCause.MatchString(r.Diagnostic) {
		return false
	}
	status := r.Status
	if status == "" || status == "5.0.0" {
		status = cmp.Or(findStatus(r.Diagnostic), status)
	}
	switch status {
	case "5.1.1", "5.1.2", "5.1.3", "5.1.6", "5.1.10":
		return true
	case "", "5.0.0", "5.1.0", "5.2.1", "5.3.0", "5.4.4", "5.5.0":
		return unknownRecipient.MatchString(r.Diagnostic)
	}
	return false
}

const (
	maxReportBytes     = 64 << 10 // how much of each part of a report is searched
	maxDiagnosticBytes = 500
)

var (
	// Some servers report a bad address when they mean something else.
	otherCause = regexp.MustCompile(`(?i)sender (address|verif|rejected|unknown|domain)|mail from\b|end of data|` +
		`b(la|lo)cklist|spam|quota|too many|\b5\.7\.\d`)
	unknownRecipient = regexp.MustCompile(`(?i)(user|recipient|mailbox|address|account|domain name|host) (is |was )?(unknown|not found|disabled)|` +
		`(unknown|no such|invalid) (user|recipient|mailbox)|does(n't| not) exist|no mailbox here`)
	failureNotice = regexp.MustCompile(`(?i)undeliver|returned mail|failure notice|non remis|unzustellbar|no se puede entregar|nedoruč|` +
		`deliver\w* (\w+ )?(fail|error|problem|status)|mail (system )?(error|fail)|did not reach|(n't|not|unable to|failed to) (\w+ ){0,3}deliver|` +
		`permanent (error|failure)|user unknown|unknown user|\b55[0-4][ -]+\D`)
	delayNotice = regexp.MustCompile(`(?i)warning (message )?only|only a (temporary failure|warning)|will (be )?retr|` +
		`attempts will continue|not yet been delivered|has been delayed`)
	statusCode   = regexp.MustCompile(`(?:^|[^\d.])([245]\.[0-7]\.\d{1,3})(?:$|[^\d.]|\.\s|\.$)`)
	statusBlock  = regexp.MustCompile(`(?im)^(final|original)-recipient ?:`)
	returnedCopy = regexp.MustCompile(`(?im)^[> ]*(received|return-path|dkim-signature|message-id):`)
	returnedID   = regexp.MustCompile(`(?im)^[> \t]*message-id:\s*(\S+)`)
)

// readBounce returns the delivery report that m is, or nil. A report that a person forwards is not one.
func readBounce(m *Message, h textproto.MIMEHeader) *Bounce {
	if feedback := readFeedback(m, h); feedback != nil {
		return feedback
	}
	var status, original string
	for _, a := range m.Attachments {
		head := a.Data[:min(len(a.Data), maxReportBytes)]
		switch a.Type {
		case "message/feedback-report", "message/disposition-notification": // these follow a successful delivery
			return nil
		case "message/delivery-status", "message/global-delivery-status":
			status = cmp.Or(status, clean(string(head)))
		case "message/rfc822", "message/global", "text/rfc822-headers", "message/global-headers":
			original = cmp.Or(original, clean(string(head)))
		}
	}
	failed := h.Get("X-Failed-Recipients")
	isReport := status != "" && isAutomated(m, h)
	if !isReport && failed == "" && !fromMailSystem(m, h) {
		return nil
	}
	if at := statusBlock.FindStringIndex(original); status == "" && at != nil { // a gateway has wrapped the report
		status, original = original[at[0]:], original[at[0]:]
	}
	text := truncate(m.Text, maxReportBytes)
	notice := text
	if at := returnedCopy.FindStringIndex(text); at != nil {
		notice = text[:at[0]]
	}
	b := &Bounce{Recipients: statusRecipients(cmp.Or(status, notice))}
	if b.Recipients == nil {
		// Out-of-office notices also have a null sender, and may mention deliveries.
		if !isReport && failed == "" && (isAutoReply(m, h) && m.From.Address != "" && !mailSystem.MatchString(m.From.Address) ||
			!failureNotice.MatchString(m.Subject+"\n"+notice) && !delayNotice.MatchString(notice)) {
			return nil
		}
		b.Recipients = noticeRecipients(m, notice, failed)
	}
	if match := returnedID.FindStringSubmatch(original + "\n" + text); match != nil {
		b.MessageID = first(messageIDs(match[1]))
	} else if n := len(m.References); n > 0 {
		b.MessageID = m.References[n-1]
	}
	return b
}

// statusRecipients reads the per-recipient fields of RFC 3464 section 2.3. It uses enmime's header reader
// instead of its dsn package, which discards a report for one malformed line or a part out of order.
func statusRecipients(status string) []BouncedRecipient {
	var list []BouncedRecipient
	for block := range strings.SplitSeq(status, "\n\n") {
		if !statusBlock.MatchString(block) {
			continue
		}
		h, _ := enmime.ReadHeader(bufio.NewReader(strings.NewReader(strings.TrimSpace(block))), ignoreErrors{})
		// Some servers omit the blank line between recipients.
		for i := range max(len(h["Final-Recipient"]), len(h["Original-Recipient"])) {
			field := func(name string) string { return first(h[name][min(i, len(h[name])):]) }
			recipient := withoutType(cmp.Or(field("Final-Recipient"), field("Original-Recipient")))
			r := BouncedRecipient{
				Address:    cleanLine(strings.Trim(decodeWords(recipient), "<> "), maxAddressBytes),
				Action:     keyword(field("Action")),
				Status:     findStatus(field("Status")),
				Diagnostic: cleanLine(withoutType(field("Diagnostic-Code")), maxDiagnosticBytes),
			}
			if !slices.Contains([]string{"failed", "delayed", "delivered", "relayed", "expanded"}, r.Action) {
				r.Action = "failed"
				if strings.HasPrefix(r.Status, "2") {
					r.Action = "delivered"
				}
			}
			list = append(list, r)
		}
	}
	return list
}

// noticeRecipients reads a notice in prose. The recipients are those of the X-Failed-Recipients header, or else
// the addresses in the notice other than those of its sender and receiver. The text from one recipient to the
// next is the diagnostic.
func noticeRecipients(m *Message, notice, failed string) []BouncedRecipient {
	action := "failed"
	if delayNotice.MatchString(notice) {
		action = "delayed"
	}
	seen := map[string]bool{strings.ToLower(m.From.Address): true, strings.ToLower(first(m.To).Address): failed == ""}
	var addresses []string
	for _, a := range addressPattern.FindAllString(cmp.Or(failed, notice), 100) {
		if key := strings.ToLower(a); !seen[key] && !mailSystem.MatchString(a) && len(a) <= maxAddressBytes {
			addresses, seen[key] = append(addresses, a), true
		}
	}
	if addresses == nil {
		addresses = []string{""}
	}
	var list []BouncedRecipient
	for i, address := range addresses {
		_, text, _ := strings.Cut(notice, address)
		if i+1 < len(addresses) {
			text, _, _ = strings.Cut(text, addresses[i+1])
		}
		if text = strings.Trim(text, "<>:.\" \t\n"); text == "" && len(addresses) == 1 {
			text = notice
		}
		list = append(list, BouncedRecipient{address, action, findStatus(text), cleanLine(strings.Join(strings.Fields(text), " "), maxDiagnosticBytes)})
	}
	return list
}

// withoutType removes the "rfc822;" or "smtp;" that starts a field.
func withoutType(value string) string {
	if kind, rest, ok := strings.Cut(value, ";"); ok && !strings.Contains(strings.TrimSpace(kind), " ") {
		return rest
	}
	return value
}

func findStatus(text string) string { return submatch(statusCode, text) }

type ignoreErrors struct{}

func (ignoreErrors) AddError(string, string, ...any)   {}
func (ignoreErrors) AddWarning(string, string, ...any) {}
