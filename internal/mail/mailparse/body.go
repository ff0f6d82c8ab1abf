package mailparse

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"path"
	"regexp"
	"strings"
	"unicode"

	"github.com/jhillyerd/enmime/v2"
	"github.com/jhillyerd/enmime/v2/mediatype"

	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/internal/mail/mailhtml"
)

const binaryType = "application/octet-stream"

// readParts returns the MIME tree of raw with its content still encoded. If the structure is unreadable, the
// tree is a single text part.
func (m *Message) readParts(raw []byte) *enmime.Part {
	raw = bytes.TrimPrefix(raw, []byte("\ufeff"))
	if !bytes.Contains(raw, []byte("\n")) {
		raw = bytes.ReplaceAll(raw, []byte("\r"), []byte("\n"))
	}
	if bytes.HasPrefix(raw, []byte("From ")) && !bytes.HasPrefix(raw, []byte("From :")) { // an mbox separator
		_, raw, _ = bytes.Cut(raw, []byte("\n"))
	}
	read := func(parseType enmime.CustomParseMediaType) (*enmime.Part, error) {
		return enmime.NewParser(enmime.RawContent(true), enmime.SkipMalformedParts(true), enmime.MaxMIMEParts(maxParts),
			enmime.MaxStoredPartErrors(10), enmime.MultipartWOBoundaryAsSinglePart(true),
			enmime.SetCustomParseMediaType(parseType)).ReadParts(bytes.NewReader(raw))
	}
	root, err := read(m.boundedTypeParser(len(raw)))
	if err == nil && root.FirstChild == nil && strings.HasPrefix(root.ContentType, "multipart/") {
		err = errors.New("no part has the declared boundary")
	}
	if err == nil {
		return root
	}
	m.report("invalid MIME structure: " + err.Error())
	root, err = read(func(string) (string, map[string]string, []string, error) { return "text/plain", nil, nil, nil })
	if err != nil {
		return &enmime.Part{Content: raw}
	}
	return root
}

// boundedTypeParser returns a parser of Content-Type and Content-Disposition for a message of size bytes. It
// bounds enmime's work: enmime scans the content once for every level of nesting, and never finishes if a
// boundary is longer than its buffer.
func (m *Message) boundedTypeParser(size int) enmime.CustomParseMediaType {
	containers := min(max((128<<20)/(size+1), 8), 100)
	return func(value string) (string, map[string]string, []string, error) {
		if value == "" {
			return "", nil, nil, nil
		}
		name, params, invalid, err := mediatype.Parse(m.limit(repairUTF8(value), 4096, "a MIME header"))
		if err != nil {
			m.report("invalid MIME header: " + err.Error())
			return keyword(value), nil, nil, nil
		}
		if !strings.HasPrefix(name, "multipart/") {
			delete(params, "boundary")
		} else if containers--; containers < 0 || len(params["boundary"]) > 256 {
			m.report("too many nested MIME parts, or a boundary that is too long")
			return binaryType, nil, nil, nil
		}
		return name, params, invalid, nil
	}
}

// A body is the readable content of a part and its descendants.
type body struct {
	text, html string
	derived    bool // text was converted from html
}

// readBody returns the body of p, and adds all other parts to the attachments.
func (m *Message) readBody(p *enmime.Part) body {
	for _, e := range p.Errors {
		if e.Severe || e.Name == enmime.ErrorMalformedHeader {
			m.report(e.Name + ": " + e.Detail)
		}
	}
	if len(bytes.TrimSpace(p.Epilogue)) > 0 {
		m.report("there is content after the last MIME part")
	}
	if p.FirstChild == nil {
		return m.readLeaf(p)
	}
	var bodies []body
	for child := p.FirstChild; child != nil; child = child.NextSibling {
		if b := m.readBody(child); strings.TrimSpace(b.text) != "" || b.html != "" {
			bodies = append(bodies, b)
		}
	}
	if p.ContentType == "multipart/alternative" {
		return chooseBody(bodies)
	}
	return m.joinBodies(bodies)
}

func (m *Message) readLeaf(p *enmime.Part) body {
	contentType := p.ContentType
	switch {
	case p.Boundary != "":
		m.report("invalid MIME structure: no part has the declared boundary")
		return body{}
	case contentType == "" && p.Parent != nil && p.Parent.ContentType == "multipart/digest":
		contentType = "message/rfc822"
	case !validType.MatchString(contentType):
		contentType = "text/plain" // RFC 2045 section 5.2
	}
	disposition, name := p.Disposition, p.FileName
	if p.ContentType == "" { // enmime has skipped the other headers
		var params map[string]string
		disposition, params, _, _ = m.boundedTypeParser(0)(p.Header.Get("Content-Disposition"))
		name = decodeWords(params["filename"])
	}
	data := m.decodeTransfer(p)
	switch isFile := disposition == "attachment" || name != ""; {
	case !isFile && contentType == "text/plain":
		return body{text: m.decodeCharset(data, p.Charset)}
	case !isFile && contentType == "text/html":
		html := strings.TrimSpace(m.decodeCharset(data, cmp.Or(p.Charset, metaCharset(data))))
		return body{text: mailhtml.ToText(html), html: html, derived: true}
	}
	name = cmp.Or(safeName(name), fmt.Sprintf("attachment-%d%s", len(m.Attachments)+1, cmp.Or(extensions[contentType], ".bin")))
	m.Attachments = append(m.Attachments, mail.Attachment{Name: name, Type: contentType, Data: data})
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
	return body{text.String(), html.String(), derived}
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
