package email

import (
	"encoding/base64"
	"fmt"
	"regexp"
	"sort"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/internal/mail/mailhtml"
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
	b := storedBody{text: text, html: redactSignInLinks(withoutControls(mailhtml.Sanitize(html)))}
	if bodyFits(b.text, b.html) {
		return b
	}
	if b.html, b.images = extractImages(b.html); bodyFits(b.text, b.html) {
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

var embeddedImage = regexp.MustCompile(` src="data:image/(png|jpeg|gif|webp);base64,([^"]*)"`)

// extractImages moves up to maxAttachments embedded images out of sanitized HTML.
func extractImages(html string) (string, []mail.Attachment) {
	var rest strings.Builder
	var images []mail.Attachment
	done := 0
	for _, at := range embeddedImage.FindAllStringSubmatchIndex(html, maxAttachments) {
		format, encoded := html[at[2]:at[3]], html[at[4]:at[5]]
		if data, err := base64.StdEncoding.DecodeString(encoded); err == nil {
			images = append(images, mail.Attachment{Name: fmt.Sprintf("image-%d.%s", len(images)+1, format), Data: data})
			rest.WriteString(html[done:at[0]])
			done = at[1]
		}
	}
	return rest.String() + html[done:], images
}
