package mailhtml

import (
	"strings"

	"golang.org/x/net/html"
)

// EmbedsURL reports whether a result of [Sanitize] has a URL anywhere but at the start of a link's target or on its own in
// the text. A mail client could then send it to another host, for example as part of the address of an image.
func EmbedsURL(sanitized, url string) bool {
	z, inStyle := html.NewTokenizer(strings.NewReader(sanitized)), false
	for kind := z.Next(); kind != html.ErrorToken; kind = z.Next() {
		raw := string(z.Raw())
		name, _ := z.TagName()
		switch _, markup, _, isConditional := CutConditional(raw); {
		case kind == html.TextToken && !inStyle:
			if TextEmbedsURL(html.UnescapeString(raw), url) {
				return true
			}
		case kind == html.CommentToken && isConditional:
			if EmbedsURL(markup, url) {
				return true
			}
		case name != nil && strings.Count(raw, url) == strings.Count(raw, ` href="`+url):
		case strings.Contains(raw, url):
			return true
		}
		inStyle = string(name) == "style" && kind != html.EndTagToken
	}
	return false
}

// TextEmbedsURL is like [EmbedsURL] for plain text, in which mail clients turn addresses into links.
func TextEmbedsURL(text, url string) bool {
	for word := range strings.FieldsSeq(text) {
		if i := strings.LastIndex(word, url); i > 0 && strings.ContainsAny(word[:i], "/?#") {
			return true
		}
	}
	return false
}
