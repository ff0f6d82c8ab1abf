package email

import (
	"sort"
	"strings"

	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/outgoing"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/internal/mail/mailhtml"
	"github.com/tradepost-crm/tradepost/internal/mail/mailparse"
)

const (
	noteUnformatted = "This email is too long to store with its formatting. The original is on the mail server."
	noteCut         = "This email is too long to store in full. The rest is on the mail server."
)

// A storedBody is what is kept of the body of a received email.
type storedBody struct {
	text, html string
	images     []mail.Attachment // moved out of the HTML
	note       string            // tells the reader what is missing
}

// fitBody removes the markup that is never displayed. While the body is too large, it then moves embedded images to
// attachments, drops the HTML, and cuts the text.
func fitBody(text, html string) storedBody {
	// Sanitizing decodes character references, which may have hidden a link.
	b := storedBody{text: text, html: outgoing.RedactLinks(withoutControls(mailhtml.Simplify(html)))}
	if channel.BodyFits(b.text, b.html) {
		return b
	}
	rest, images := mailparse.ExtractImages([]byte(b.html), nil)
	if b.html, b.images = string(rest), images; channel.BodyFits(b.text, b.html) {
		return b
	}
	if shown := mailhtml.ToText(b.html); len(shown) > 2*len(text) { // the text is a stub, such as "View this email in a browser"
		b.text = strings.TrimSpace(text + "\n\n" + outgoing.RedactLinks(shown))
	}
	if b.html, b.note = "", noteUnformatted; channel.BodyFits(b.text, "") {
		return b
	}
	kib := sort.Search(channel.MaxBody>>10, func(n int) bool { return !channel.BodyFits(clipText(b.text, (n+1)<<10), "") })
	b.text, b.note = clipText(b.text, kib<<10), noteCut
	return b
}

// maxClipSlack is how many bytes before its limit a clipped text can end.
const maxClipSlack = 128

// clipText limits a text to n bytes. If it can, it ends the text after a line, or else after a word, because an erasure does
// not recognize a part of a name, an address or a word.
func clipText(s string, n int) string {
	if len(s) > n {
		from := max(0, n-maxClipSlack)
		for _, separator := range []string{"\n", " "} {
			if i := strings.LastIndex(s[from:n+1], separator); i >= 0 {
				s = strings.TrimRight(s[:from+i], " \n")
				break
			}
		}
	}
	return channel.Clip(s, n)
}

// withoutControls removes the characters that a text field refuses.
func withoutControls(s string) string {
	return strings.Map(func(r rune) rune {
		if r < ' ' && r != '\n' && r != '\t' || r == 0x7f {
			return -1
		}
		return r
	}, s)
}
