package mailparse

import (
	"cmp"
	"net/textproto"
	"regexp"
	"strings"
)

const junkReporter = "staff@hotmail.com"

var (
	feedbackType = regexp.MustCompile(`(?im)^feedback-type:\s*([\w-]+)`)
	// Microsoft's Junk Mail Reporting Program sends no report part. It adds this header to the returned email.
	junkRecipient     = regexp.MustCompile(`(?im)^x-hmxmroriginalrecipient:(.*)`)
	reportedRecipient = regexp.MustCompile(`(?im)^(?:original-rcpt-to|removal-recipient):(.*)`)
)

// readFeedback returns the feedback report (RFC 5965) that m is, or nil. One that a person forwards with a note is not.
func readFeedback(m *Message, h textproto.MIMEHeader) *Bounce {
	var report, original string
	for _, a := range m.Attachments {
		head := a.Data[:min(len(a.Data), maxReportBytes)]
		switch a.Type {
		case "message/feedback-report":
			report = cmp.Or(report, clean(string(head)))
		case "message/rfc822", "message/global", "message/global-headers", "text/rfc822-headers", "text/rfc822-header":
			header, _, _ := strings.Cut(strings.TrimSpace(clean(string(head))), "\n\n")
			original = cmp.Or(original, header)
		}
	}
	kind, recipient := strings.ToLower(submatch(feedbackType, report)), submatch(reportedRecipient, report)
	if junk := submatch(junkRecipient, original); junk != "" {
		kind, recipient = cmp.Or(kind, "abuse"), junk
	}
	isReport := keyword(h.Get("Content-Type")) == "multipart/report" || strings.EqualFold(m.From.Address, junkReporter)
	if kind == "" || !isReport && m.Text != "" && !isAutomated(m, h) {
		return nil
	}
	r := BouncedRecipient{
		Address:    cleanLine(addressPattern.FindString(recipient), maxAddressBytes),
		Action:     "delivered",
		Diagnostic: cleanLine("feedback report: "+kind, maxDiagnosticBytes),
	}
	isComplaint := kind == "abuse" || kind == "fraud" || kind == "opt-out"
	if isComplaint {
		r.Diagnostic = "reported as spam"
	}
	return &Bounce{MessageID: first(messageIDs(submatch(returnedID, original))), Recipients: []BouncedRecipient{r}, Complaint: isComplaint}
}

// submatch returns the first group of the first match, or "".
func submatch(pattern *regexp.Regexp, text string) string {
	if match := pattern.FindStringSubmatch(text); match != nil {
		return match[1]
	}
	return ""
}

// Complainant returns which of the recipients of the original email has complained, or "" if that is not certain. Most
// providers redact the address, so the only recipient of an email is not compared with it.
func (b Bounce) Complainant(recipients []string) string {
	for _, address := range recipients {
		if b.Complaint && (len(recipients) == 1 || strings.EqualFold(address, first(b.Recipients).Address)) {
			return address
		}
	}
	return ""
}
