package outgoing

import (
	"fmt"
	"regexp"
	"strings"
	"sync"
	"unicode"
)

// secretPaths has what precedes the secret in each kind of link, and the least length of the secret.
var secretPaths = map[string]int{
	"#invitation=":    26,
	"#link=":          26,
	"/forms/confirm/": 64,
	"/forms/rate/":    48,
	UnsubscribePath:   48,
}

// lineBreak matches where a mail program has wrapped a link: in plain or quoted text, quoted-printable or HTML.
const lineBreak = `(?:=?[ \t]*\r?\n(?:[> \t]|&gt;)*|<w?br ?/?>(?:\s|&gt;)*)?`

// secretLinks returns a pattern for each kind of link, whose first group precedes the secret. Link scanners embed a link in
// their own, so a delimiter may be escaped, even twice.
var secretLinks = sync.OnceValue(func() (patterns []*regexp.Regexp) {
	for path, length := range secretPaths {
		var parts []string
		for _, c := range path {
			if unicode.IsLetter(c) {
				parts = append(parts, string(c))
			} else {
				parts = append(parts, fmt.Sprintf(`(?:[%%=*-](?:25)?(?i:%x)|&#%d;|[%c*_])`, c, c, c))
			}
		}
		prefix := strings.Join(parts, lineBreak)
		patterns = append(patterns, regexp.MustCompile(fmt.Sprintf(`(%s)(?:%s[\w-]){%d}[\w-]*`, prefix, lineBreak, length)))
	}
	return patterns
})

// RedactLinks removes the secrets from the links that the organization emails. Otherwise a user could request a password
// reset for a colleague whose mailbox is connected, and read the link on a timeline.
func RedactLinks(text string) string {
	for _, pattern := range secretLinks() {
		text = pattern.ReplaceAllString(text, "${1}redacted")
	}
	return text
}
