package mailparse

import (
	"bytes"
	"encoding/base64"
	"io"
	"mime"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/jhillyerd/enmime/v2"
	"golang.org/x/text/encoding/charmap"
)

// The transfer encoding and the charset are decoded in separate steps. In a single step, enmime would also
// convert attached text files to UTF-8, which changes their bytes.

var decoder = enmime.NewParser(enmime.DisableCharacterDetection(true))

// decode returns what enmime makes of content under a header. If that fails, it returns content.
func (m *Message) decode(header string, content []byte) []byte {
	p, err := decoder.ReadParts(io.MultiReader(strings.NewReader(header+"\n\n"), bytes.NewReader(content)))
	if err != nil {
		m.report("cannot decode a part: " + err.Error())
		return content
	}
	for _, e := range p.Errors {
		m.report(e.Name + ": " + e.Detail)
	}
	return p.Content
}

func (m *Message) decodeTransfer(p *enmime.Part) []byte {
	switch encoding := keyword(p.Header.Get("Content-Transfer-Encoding")); encoding {
	case "", "7bit", "8bit", "binary":
	case "quoted-printable":
		return m.decodeQuotedPrintable(p.Content)
	case "base64":
		data, err := decodeBase64(p.Content)
		if err != nil {
			m.report("cannot decode a part: " + err.Error())
		}
		return data
	default:
		m.report("unknown transfer encoding " + encoding)
	}
	return p.Content
}

// chunkBytes is how much is decoded at once, so that only the result needs memory. It is a multiple of 4, for base64.
const chunkBytes = 64 << 10

func (m *Message) decodeQuotedPrintable(encoded []byte) []byte {
	const header = "Content-Type: " + binaryType + "\nContent-Transfer-Encoding: quoted-printable"
	data := make([]byte, 0, len(encoded))
	for len(encoded) > chunkBytes {
		n, softBreak := bytes.LastIndexByte(encoded[:chunkBytes], '\n')+1, ""
		if n == 0 { // divide the line, but not an escape
			n, softBreak = chunkBytes, "=\r\n"
			if i := bytes.LastIndexByte(encoded[:n], '='); i >= n-2 {
				n = i
			}
		}
		data, encoded = append(data, m.decode(header, append(encoded[:n:n], softBreak...))...), encoded[n:]
	}
	return append(data, m.decode(header, encoded)...)
}

// decodeBase64 returns the data up to the first invalid byte. enmime would allocate a stack trace for each one.
func decodeBase64(encoded []byte) (data []byte, err error) {
	encoded = bytes.TrimRightFunc(encoded, func(c rune) bool { return c <= ' ' || c == '=' })
	data = make([]byte, 0, base64.RawStdEncoding.DecodedLen(len(encoded)))
	chunk := make([]byte, 0, min(len(encoded), chunkBytes))
	for i := 0; i < len(encoded) && err == nil; i++ {
		if encoded[i] > ' ' {
			chunk = append(chunk, encoded[i])
		}
		if len(chunk) == chunkBytes || i == len(encoded)-1 {
			data, err = base64.RawStdEncoding.AppendDecode(data, chunk)
			chunk = chunk[:0]
		}
	}
	return data, err
}

// decodeCharset converts text to UTF-8. It overrides a declared charset that is evidently wrong.
func (m *Message) decodeCharset(data []byte, charset string) string {
	charset = strings.TrimPrefix(strings.ToLower(charset), "unicode-1-1-")
	claimsUTF8 := slices.Contains([]string{"", "us-ascii", "utf-8", "utf8"}, charset)
	params := map[string]string{"charset": charset}
	switch {
	case claimsUTF8 && bytes.Contains(data, []byte("\x1b$B")):
		params["charset"] = "iso-2022-jp"
	case utf8.Valid(data) && (claimsUTF8 || utf8.RuneCount(data) < len(data) && !strings.HasPrefix(charset, "utf-16")):
		// Text in another charset is almost never valid multibyte UTF-8 by chance.
		return string(data)
	case claimsUTF8:
		m.report("the charset of the body is wrong or missing")
		if len(data) > 16<<10 { // detection is slow
			return repairUTF8(string(data))
		}
		params = nil
	case charset == "iso-8859-1":
		params["charset"] = "windows-1252" // a superset that is often sent under this name
	}
	text := repairUTF8(string(m.decode("Content-Type: "+mime.FormatMediaType("text/plain", params), data)))
	if strings.Contains(text, "\ufffd") {
		m.report("the body is not valid " + charset)
	}
	return text
}

var metaCharsetPattern = regexp.MustCompile(`(?i)<meta[^>]+charset=["']?([\w-]+)`)

// metaCharset returns the charset that an HTML document declares, or "".
func metaCharset(html []byte) string {
	if match := metaCharsetPattern.FindSubmatch(html[:min(len(html), 2048)]); match != nil {
		return string(match[1])
	}
	return ""
}

// repairUTF8 reads each byte of s that is not valid UTF-8 as Windows-1252, the most common undeclared charset.
func repairUTF8(s string) string {
	if utf8.ValidString(s) {
		return s
	}
	var out strings.Builder
	for i, c := range s {
		if c == utf8.RuneError && !strings.HasPrefix(s[i:], "\ufffd") {
			c = charmap.Windows1252.DecodeByte(s[i])
		}
		out.WriteRune(c)
	}
	return out.String()
}

// keyword returns the first word of a header value in lowercase, without parameters or comments.
func keyword(value string) string {
	if i := strings.IndexAny(value, "; \t("); i >= 0 {
		value = value[:i]
	}
	return strings.ToLower(cleanLine(value, 128))
}
