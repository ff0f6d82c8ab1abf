package email

import (
	"sort"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/internal/mail/mailhtml"
	"github.com/tradepost-crm/tradepost/internal/mail/mailparse"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// Limits on the text and the HTML of an email together, in bytes. They leave room for later edits and erasures. Sync
// cannot resume within a record, so the compressed size decides whether an email gets through a link that keeps breaking.
const (
	maxBody           = crm.MaxLongText - 16<<10
	maxCompressedBody = crm.MaxEdit - 4<<10
)

const (
	noteUnformatted = "This email is too long to store with its formatting. The original is on the mail server."
	noteCut         = "This email is too long to store in full. The rest is on the mail server."
)

func bodyFits(text, html string) bool {
	return len(text)+len(html) <= maxBody && syncproto.FitsCompressed([]byte(text+html), maxCompressedBody)
}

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
	b := storedBody{text: text, html: redactSignInLinks(withoutControls(mailhtml.Simplify(html)))}
	if bodyFits(b.text, b.html) {
		return b
	}
	rest, images := mailparse.ExtractImages([]byte(b.html), nil)
	if b.html, b.images = string(rest), images; bodyFits(b.text, b.html) {
		return b
	}
	if shown := mailhtml.ToText(b.html); len(shown) > 2*len(text) { // the text is a stub, such as "View this email in a browser"
		b.text = strings.TrimSpace(text + "\n\n" + redactSignInLinks(shown))
	}
	if b.html, b.note = "", noteUnformatted; bodyFits(b.text, "") {
		return b
	}
	kib := sort.Search(maxBody>>10, func(n int) bool { return !bodyFits(crm.Truncate(b.text, (n+1)<<10), "") })
	b.text, b.note = crm.Truncate(b.text, kib<<10), noteCut
	return b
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
