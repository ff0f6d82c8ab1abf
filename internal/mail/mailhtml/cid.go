package mailhtml

import (
	"net/url"
	"regexp"
	"strings"

	"golang.org/x/net/html"
)

var (
	cidURL = regexp.MustCompile(`(?i)^cid:.`)
	// Sanitized HTML has quotation marks only around the values of attributes.
	cidAttribute = regexp.MustCompile(` src="cid:[^"]*"`)
)

// MapContentIDs replaces the ID in each cid: URL (RFC 2392) of sanitized HTML. If replace returns "", the image loses
// its source.
func MapContentIDs(sanitized string, replace func(id string) string) string {
	return cidAttribute.ReplaceAllStringFunc(sanitized, func(attribute string) string {
		_, id, _ := strings.Cut(html.UnescapeString(strings.TrimSuffix(attribute, `"`)), ":")
		if decoded, err := url.PathUnescape(id); err == nil {
			id = decoded
		}
		if id = replace(id); id == "" {
			return ""
		}
		return ` src="cid:` + html.EscapeString(url.PathEscape(id)) + `"`
	})
}

// ContentIDs returns the IDs in the cid: URLs of sanitized HTML.
func ContentIDs(sanitized string) (ids []string) {
	MapContentIDs(sanitized, func(id string) string { ids = append(ids, id); return id })
	return ids
}
