package mailparse

import (
	"bytes"
	"errors"
	"regexp"
	"strings"

	"github.com/jhillyerd/enmime/v2"
	"github.com/jhillyerd/enmime/v2/mediatype"
)

// Limits on the structure of one message.
const (
	maxParts          = 1000
	maxDepth          = 50
	maxAllHeaderBytes = 512 << 10 // of all parts together
	maxScannedBytes   = 400 << 20 // content is scanned once for each level of nesting
)

// A splitter divides a message into its MIME parts, and gives enmime only their headers. Given a whole message, enmime
// reads headers of any size, and copies the content several times.
type splitter struct {
	*Message
	parts, headerBytes, scannedBytes int
}

// readParts returns the MIME tree of raw with its content still encoded. If the structure is unreadable, the
// tree is a single text part.
func (m *Message) readParts(raw []byte) *enmime.Part {
	raw = bytes.TrimPrefix(raw, []byte("\ufeff"))
	if len(raw) <= maxBodyBytes && !bytes.Contains(raw, []byte("\n")) {
		raw = bytes.ReplaceAll(raw, []byte("\r"), []byte("\n"))
	}
	if bytes.HasPrefix(raw, []byte("From ")) && !bytes.HasPrefix(raw, []byte("From :")) { // an mbox separator
		_, raw, _ = bytes.Cut(raw, []byte("\n"))
	}
	root, err := (&splitter{Message: m}).read(raw, 0)
	if err != nil {
		m.report("invalid MIME structure: " + err.Error())
		return &enmime.Part{Content: raw}
	}
	if root.FirstChild == nil && strings.HasPrefix(root.ContentType, "multipart/") {
		m.report("invalid MIME structure: no part has the declared boundary")
		return &enmime.Part{Header: root.Header, Content: root.Content}
	}
	return root
}

// read returns a part with its descendants. Their content refers to raw.
func (s *splitter) read(raw []byte, depth int) (*enmime.Part, error) {
	n := 0
	for line := range bytes.Lines(raw) {
		if n += len(line); string(line) == "\n" || string(line) == "\r\n" {
			break
		}
	}
	if s.headerBytes += n; s.headerBytes > maxAllHeaderBytes {
		return nil, errors.New("the headers are too long")
	}
	p, err := enmime.NewParser(enmime.RawContent(true), enmime.MaxStoredPartErrors(10),
		enmime.SetCustomParseMediaType(s.parseType)).ReadParts(bytes.NewReader(raw[:n]))
	if err != nil {
		return nil, err
	}
	if p.Content = raw[n:]; p.Boundary == "" {
		return p, nil
	}
	if s.scannedBytes += len(p.Content); depth == maxDepth || s.scannedBytes > maxScannedBytes {
		s.report("too many nested MIME parts")
		p.ContentType, p.Boundary = binaryType, ""
		return p, nil
	}
	s.addChildren(p, depth+1)
	return p, nil
}

func (s *splitter) addChildren(p *enmime.Part, depth int) {
	_, rest, last := cutAtBoundary(p.Content, p.Boundary)
	for !last && len(rest) > 0 {
		if s.parts++; s.parts > maxParts {
			s.report("too many MIME parts")
			return
		}
		var raw []byte
		raw, rest, last = cutAtBoundary(rest, p.Boundary)
		if child, err := s.read(raw, depth); err != nil {
			s.report("invalid MIME structure: " + err.Error())
		} else {
			p.AddChild(child)
		}
	}
	p.Epilogue = rest
}

// cutAtBoundary slices content around its first delimiter line (RFC 2046 section 5.1.1). last reports that no part follows.
func cutAtBoundary(content []byte, boundary string) (before, after []byte, last bool) {
	delimiter, start := []byte("--"+boundary), 0
	for line := range bytes.Lines(content) {
		if rest, ok := bytes.CutPrefix(line, delimiter); ok {
			if last = bytes.HasPrefix(rest, []byte("--")); last || len(bytes.TrimSpace(rest)) == 0 {
				before = bytes.TrimSuffix(bytes.TrimSuffix(content[:start], []byte("\n")), []byte("\r"))
				return before, content[start+len(line):], last
			}
		}
		start += len(line)
	}
	return content, nil, true
}

// parseType parses a Content-Type or Content-Disposition.
func (s *splitter) parseType(value string) (string, map[string]string, []string, error) {
	if value == "" {
		return "", nil, nil, nil
	}
	name, params, invalid, err := parseMediaType(s.limit(repairUTF8(value), 4096, "a MIME header"))
	if err != nil {
		s.report("invalid MIME header: " + err.Error())
		return keyword(value), nil, nil, nil
	}
	if !strings.HasPrefix(name, "multipart/") {
		delete(params, "boundary")
	}
	return name, params, invalid, nil
}

// extendedParameter matches a parameter up to the end of its charset, as in "filename*0*=iso-8859-1'" (RFC 2231).
var extendedParameter = regexp.MustCompile(`(([\w-]+)\*(?:0\*)?\s*=\s*"?)([\w.:-]*)'`)

// parseMediaType is like [mediatype.Parse], which drops a parameter unless its charset is UTF-8 or ASCII. It does not
// check the bytes, so each parameter is relabeled as UTF-8, and decoded afterward.
func parseMediaType(value string) (name string, params map[string]string, invalid []string, err error) {
	name, params, invalid, err = mediatype.Parse(extendedParameter.ReplaceAllString(value, "${1}utf-8'"))
	charsets := map[string]string{}
	for _, match := range extendedParameter.FindAllStringSubmatch(value, -1) {
		charsets[strings.ToLower(match[2])] = match[3]
	}
	for key, charset := range charsets {
		if text := params[key]; text != "" { // a wrong charset in a name does not make the message incomplete
			params[key] = new(Message).decodeCharset([]byte(text), charset)
		}
	}
	return name, params, invalid, err
}
