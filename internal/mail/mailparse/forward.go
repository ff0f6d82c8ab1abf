package mailparse

import (
	"regexp"
	"strings"
)

var (
	forwardSubject = regexp.MustCompile(`(?i)^(\[[^\]]*\] *)?(fwd?|wg|tr|rv|enc|i)[ \x{a0}]?:`)
	// forwardedFrom matches the line that names the sender, and the header lines after it.
	forwardedFrom = regexp.MustCompile(`(?im)^[> *]*(?:from|von|de|da|od|van)[ \x{a0}]?:(.*)(?:\n[> *]*[\pL -]{1,20}\x{a0}?:.*)*`)
)

// A Forward is the message that another one passes on. Nothing about it is authenticated.
type Forward struct {
	From string // an address
	Text string // without the remarks of whoever forwarded it
}

// Forwarded returns the first message that m forwards, inline or as an attachment. It returns nil if there is none, or
// if that names no sender's address.
func (m *Message) Forwarded() *Forward {
	if at := forwardedFrom.FindStringSubmatchIndex(m.Text); at != nil && forwardSubject.MatchString(m.Subject) {
		if found := addressPattern.FindAllString(m.Text[at[2]:at[3]], -1); found != nil {
			return &Forward{found[len(found)-1], strings.TrimSpace(m.Text[at[1]:])} // the name may look like an address
		}
	}
	for _, f := range m.Attachments {
		if f.Type == "message/rfc822" {
			if original := Parse(f.Data[:min(len(f.Data), maxBodyBytes)]); original.From.Address != "" {
				return &Forward{original.From.Address, original.Text}
			}
		}
	}
	return nil
}
