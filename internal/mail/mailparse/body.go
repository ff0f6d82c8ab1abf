package mailparse

import (
	"bytes"
	"cmp"
	"fmt"
	"path"
	"regexp"
	"strings"
	"unicode"

	"github.com/jhillyerd/enmime/v2"

	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/internal/mail/mailhtml"
)

const binaryType = "application/octet-stream"

// A body is the readable content of a part and its descendants.
type body struct {
	text, html string
	derived    bool // text was converted from html
}

// readBody returns the body of p, and adds all other parts to the attachments. It subtracts the bytes of text that
// it decodes from room.
func (m *Message) readBody(p *enmime.Part, room *int) body {
	for _, e := range p.Errors {
		if e.Severe || e.Name == enmime.ErrorMalformedHeader {
			m.report(e.Name + ": " + e.Detail)
		}
	}
	if len(bytes.TrimSpace(p.Epilogue)) > 0 {
		m.report("there is content after the last MIME part")
	}
	if p.FirstChild == nil {
		return m.readLeaf(p, room)
	}
	var bodies []body
	for child := p.FirstChild; child != nil; child = child.NextSibling {
		if b := m.readBody(child, room); strings.TrimSpace(b.text) != "" || b.html != "" {
			bodies = append(bodies, b)
		}
	}
	if p.ContentType == "multipart/alternative" {
		return chooseBody(bodies)
	}
	return m.joinBodies(bodies)
}

func (m *Message) readLeaf(p *enmime.Part, room *int) body {
	contentType := p.ContentType
	switch {
	case p.Boundary != "":
		m.report("invalid MIME structure: no part has the declared boundary")
		return body{}
	case p.Header.Get("Content-Type") == "" && p.Parent != nil && p.Parent.ContentType == "multipart/digest":
		contentType = "message/rfc822"
	case !validType.MatchString(contentType):
		contentType = "text/plain" // RFC 2045 section 5.2
	}
	data, name := m.decodeTransfer(p), p.FileName
	isFile := p.Disposition == "attachment" || name != ""
	if !isFile && contentType == "text/html" && len(data) > maxHTMLWithImages {
		data, m.Images = ExtractImages(data, m.Images)
	}
	if !isFile && (contentType == "text/plain" || contentType == "text/html") {
		if len(data) > min(*room, maxBodyBytes) {
			m.report("the body is too long")
			data = data[:min(*room, maxBodyBytes)]
		}
		*room -= len(data)
	}
	switch {
	case !isFile && contentType == "text/plain":
		return body{text: m.decodeCharset(data, p.Charset)}
	case !isFile && contentType == "text/html":
		html := strings.TrimSpace(m.decodeCharset(data, cmp.Or(p.Charset, metaCharset(data))))
		return body{text: mailhtml.ToText(html), html: html, derived: true}
	}
	name = cmp.Or(safeName(name), fmt.Sprintf("attachment-%d%s", len(m.Attachments)+1, cmp.Or(extensions[contentType], ".bin")))
	m.Attachments = append(m.Attachments, mail.Attachment{Name: name, Type: contentType, Data: data, ContentID: p.ContentID})
	return body{}
}

// chooseBody returns the last plain text and the last HTML among alternatives (RFC 2046 section 5.1.4).
func chooseBody(alternatives []body) body {
	best := body{derived: true}
	for _, b := range alternatives {
		best.html = cmp.Or(b.html, best.html)
		if best.derived || !b.derived {
			best.text, best.derived = b.text, b.derived
		}
	}
	return best
}

// joinBodies concatenates consecutive parts. If one has HTML, the HTML of the result shows all of them.
func (m *Message) joinBodies(parts []body) body {
	if len(parts) < 2 {
		return first(parts)
	}
	var hasHTML, derived bool
	for _, b := range parts {
		hasHTML, derived = hasHTML || b.html != "", derived || b.derived
	}
	var text, html strings.Builder
	for _, b := range parts {
		if max(text.Len(), html.Len()) > maxBodyBytes {
			m.report("the body is too long")
			break
		}
		if hasHTML && b.html == "" {
			b.html = mailhtml.FromText(b.text)
		}
		text.WriteString(strings.TrimRight(b.text, "\r\n") + "\n\n")
		html.WriteString(b.html)
	}
	return body{m.limit(text.String(), maxBodyBytes, "the text"), m.limit(html.String(), maxBodyBytes, "the HTML"), derived}
}

var (
	validType      = regexp.MustCompile(`^[\w.+-]{1,20}/[\w.+-]{1,100}$`)
	reservedInName = regexp.MustCompile(`[<>:"|?*]`)
	// extensions is used instead of package mime, whose table depends on the machine.
	extensions = map[string]string{
		"application/pdf": ".pdf", "image/gif": ".gif", "image/jpeg": ".jpg", "image/png": ".png", "image/webp": ".webp",
		"message/delivery-status": ".txt", "message/rfc822": ".eml", "text/calendar": ".ics", "text/html": ".html",
		"text/plain": ".txt", "text/rfc822-headers": ".txt", "text/vcard": ".vcf",
	}
)

// safeName returns a file name without a directory or reserved characters. It may be empty.
func safeName(name string) string {
	name = cleanLine(name, maxHeaderBytes)
	name = name[strings.LastIndexAny(name, `/\`)+1:]
	name = strings.TrimFunc(name, func(c rune) bool { return c == '.' || unicode.IsSpace(c) })
	name = reservedInName.ReplaceAllString(name, "_")
	if len(name) > maxNameBytes {
		ext := truncate(path.Ext(name), 16)
		name = truncate(name, maxNameBytes-len(ext)) + ext
	}
	return strings.TrimSpace(name)
}
