package mailhtml

import (
	"slices"
	"strings"

	"github.com/microcosm-cc/bluemonday"
	"golang.org/x/net/html"
)

// HTML that exceeds one of these limits keeps only its text and links.
const (
	maxAttributes = 64 // of one tag
	maxDepth      = 500
	// maxElements limits the tree that a browser builds. It may repeat all open formatting elements after each tag.
	maxElements = 100_000
	// maxStyleCost limits the sum of the squared lengths of the style attributes, because the CSS parser takes
	// quadratic time. It allows one of 16 KiB, or 1,000 of 500 bytes.
	maxStyleCost = 256 << 20
	// maxStyleURLs applies to one style. The parser matches a regular expression against the whole rest for each.
	maxStyleURLs = 4
)

var (
	formattingTags = strings.Fields("b big code em font i s small strike strong tt u")
	// unnestedTags need no end tag.
	unnestedTags = strings.Fields("a area br col dd dt hr img input li link meta option p td th tr wbr")
)

// sanitizing limits the memory that concurrent calls of sanitize use.
var sanitizing = make(chan struct{}, 2)

func sanitize(policy *bluemonday.Policy, source string) string {
	sanitizing <- struct{}{}
	defer func() { <-sanitizing }()
	if withinLimits(source) {
		if safe := policy.Sanitize(source); withinLimits(safe) { // the policy may have removed end tags
			return safe
		}
	}
	return policy.Sanitize(FromText(ToText(source)))
}

func withinLimits(source string) bool {
	open := map[string]int{}
	var depth, formatting, elements int
	var styleCost int64
	for _, t := range tokens(source) {
		if t.Type == html.TextToken {
			continue
		}
		change := 1
		if t.Type == html.EndTagToken {
			change = -min(open[t.Data], 1)
		}
		if change != 0 && !slices.Contains(unnestedTags, t.Data) {
			open[t.Data] += change
			if depth += change; slices.Contains(formattingTags, t.Data) {
				formatting += change
			}
		}
		elements += max(change, 0) + formatting
		for _, a := range t.Attr {
			if n := int64(len(a.Val)); a.Key == "style" {
				if styleCost += n * n; strings.Count(strings.ToLower(a.Val), "url(") > maxStyleURLs {
					return false
				}
			}
		}
		if len(t.Attr) > maxAttributes || depth > maxDepth || elements > maxElements || styleCost > maxStyleCost {
			return false
		}
	}
	return true
}

// currentToken is like z.Token, but stops after the first attribute that exceeds maxAttributes.
func currentToken(z *html.Tokenizer, kind html.TokenType) html.Token {
	if kind == html.TextToken {
		return z.Token()
	}
	name, more := z.TagName()
	t := html.Token{Type: kind, Data: string(name)}
	for more && len(t.Attr) <= maxAttributes {
		var key, value []byte
		key, value, more = z.TagAttr()
		t.Attr = append(t.Attr, html.Attribute{Key: string(key), Val: string(value)})
	}
	return t
}
