package outgoing

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"unicode"
)

// secretPaths has what precedes the secret in each kind of link, and the least length of the secret.
var secretPaths = map[string]int{
	"#invitation=":    26,
	"#link=":          58, // a contact ID comes first
	"/forms/confirm/": 64,
	"/forms/rate/":    48,
}

// minSecret is the length from which a secret that was cut short is still removed.
const minSecret = 26

// lineBreak matches where a mail program has wrapped a link: in plain or quoted text, quoted-printable or HTML.
const lineBreak = `(?:=?[ \t]*\r?\n(?:[> \t]|&gt;)*|=?<w?br ?/?>(?:\s|&gt;)*)*`

// maxLinkBytes is how much text after its start is examined for a link.
const maxLinkBytes = 512

// secretLink matches at the start of a path, and its first group that is set precedes the secret. Link scanners embed a
// link in their own, so a delimiter may be replaced or escaped, even twice.
var secretLink = sync.OnceValue(func() *regexp.Regexp {
	var kinds []string
	for path, length := range secretPaths {
		var parts []string
		for _, c := range path {
			if unicode.IsLetter(c) {
				parts = append(parts, string(c))
				continue
			}
			substitute := map[rune]string{'#': "*", '/': "_"}[c]
			parts = append(parts, fmt.Sprintf(`(?:[%%=*-](?:25)?(?i:%x)|&#%d;|[%c%s])`, c, c, c, substitute))
		}
		kinds = append(kinds, fmt.Sprintf(`(%s)(?:%s[\w-]){%d,%d}`, strings.Join(parts, lineBreak), lineBreak, minSecret, length))
	}
	return regexp.MustCompile(`^(?:` + strings.Join(kinds, "|") + `)[\w-]*`)
})

// continuesPath marks the second byte of each of secretPaths, and the bytes that can start a line break in plain text.
var continuesPath = func() (marks [256]bool) {
	for path := range secretPaths {
		marks[path[1]] = true
	}
	for _, c := range "= \t\r\n" {
		marks[c] = true
	}
	return marks
}()

// mayStartLink is a quick test that spares most positions of a text the pattern. text has at least three bytes.
func mayStartLink(text string) bool {
	switch text[0] {
	case '%', '=', '-', '&':
		return text[1] == '2' || text[1] == '#'
	case '#', '*':
		return continuesPath[text[1]] || text[1] == '<' || text[1] == '2'
	case '/', '_':
		return continuesPath[text[1]]
	}
	return false
}

// An encodedPath is one of secretPaths as it appears within base64.
type encodedPath struct {
	text string
	link func() *regexp.Regexp // matches text and the secret
}

// encodedPaths has each path at each of the three alignments of base64, by its first byte.
var encodedPaths = func() (paths [256][]encodedPath) {
	for path, length := range secretPaths {
		for _, form := range []string{path, url.QueryEscape(path)} {
			for shift := range 3 {
				text := base64.RawURLEncoding.EncodeToString(append(make([]byte, shift), form...))
				text = text[(shift*8+5)/6 : (shift+len(form))*8/6] // the other characters depend on the adjacent bytes
				pattern := fmt.Sprintf(`^%s(?:%s[\w+/%%-]){%d,%d}[\w+/%%-]*`, text, lineBreak, minSecret, length*8/6)
				link := sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(pattern) })
				paths[text[0]] = append(paths[text[0]], encodedPath{text, link})
			}
		}
	}
	return paths
}()

// RedactLinks removes the secrets from the links that the organization emails. Otherwise a user could request a password
// reset for a colleague whose mailbox is connected, and read the link on a timeline.
func RedactLinks(text string) string {
	var out strings.Builder
	copied := 0
	for i := 0; i < len(text)-2; i++ {
		for _, p := range encodedPaths[text[i]] {
			if text[i+1] != p.text[1] || i < copied || !strings.HasPrefix(text[i:], p.text) {
				continue
			}
			if link := p.link().FindString(text[i:min(i+maxLinkBytes, len(text))]); link != "" {
				out.WriteString(text[copied:i] + "redacted")
				copied = i + len(link)
			}
		}
		if i < copied || !mayStartLink(text[i:]) {
			continue
		}
		if m := secretLink().FindStringSubmatch(text[i:min(i+maxLinkBytes, len(text))]); m != nil {
			out.WriteString(text[copied:i] + cmp.Or(m[1:]...) + "redacted")
			copied = i + len(m[0])
		}
	}
	return out.String() + text[copied:]
}
