// Package mailhtml sanitizes the HTML of email, and converts between HTML and plain text.
//
// All functions work on a token stream. They build no document tree, because HTML's error recovery can turn
// a small hostile input into a tree of millions of nodes. HTML that would be too costly to simplify or to show
// keeps only its text and links.
package mailhtml

import (
	"net/url"
	"regexp"
	"strings"
	"sync"

	"github.com/microcosm-cc/bluemonday"
)

// Simplify reduces HTML to the rich text that is stored for a received email or printed in a letter. It keeps
// formatting, tables, absolute http, https, mailto and tel links, and images. Unlike [Sanitize], it removes style
// sheets, comments and positioning.
func Simplify(html string) string { return sanitize(simplePolicy(), html) }

var (
	embeddedImage = regexp.MustCompile(`^data:image/(png|jpeg|gif|webp);base64,`)
	// A style value has no function other than a color, so it loads nothing, and no negative number, so it
	// moves nothing out of the message.
	styleValue = regexp.MustCompile(`^([a-z]-[a-z]|[a-z0-9#%., ]|'[a-z0-9 -]*'|"[a-z0-9 -]*"|rgba?\([0-9., %]*\))+$`)

	simplePolicy = sync.OnceValue(func() *bluemonday.Policy {
		p := basePolicy()
		p.AllowAttrs("src").Matching(regexp.MustCompile(`(?i)^https?://`)).OnElements("img")
		return p
	})
	displayPolicy = sync.OnceValue(func() *bluemonday.Policy {
		return basePolicy().RequireNoReferrerOnLinks(true).AddTargetBlankToFullyQualifiedLinks(true)
	})
)

const textElements = `abbr address article b big blockquote br caption center cite code dd del div dl dt em
	font footer h1 h2 h3 h4 h5 h6 header hr i ins li mark ol p pre q s section small span strike strong sub sup
	table tbody td tfoot th thead tr tt u ul`

func basePolicy() *bluemonday.Policy {
	p := bluemonday.NewPolicy()
	p.AllowNoAttrs().OnElements(strings.Fields(textElements)...)
	p.AllowURLSchemes("http", "https", "mailto", "tel", "cid")
	p.AllowURLSchemeWithCustomPolicy("data", func(u *url.URL) bool { return embeddedImage.MatchString(u.String()) })
	p.AllowAttrs("href").Matching(regexp.MustCompile(`(?i)^\s*(https?://[^/\\]|mailto:|tel:)`)).OnElements("a")
	p.AllowAttrs("src").Matching(embeddedImage).OnElements("img")
	p.AllowAttrs("src").Matching(cidURL).OnElements("img")
	p.AllowAttrs("alt").OnElements("img")
	word, size := regexp.MustCompile(`^#?\w{1,20}$`), regexp.MustCompile(`^\d{1,3}%?$`)
	p.AllowAttrs("dir", "align", "valign", "bgcolor", "color").Matching(word).Globally()
	p.AllowAttrs("width", "height", "colspan", "rowspan", "border", "cellpadding", "cellspacing", "start").
		Matching(size).OnElements("img", "table", "td", "th", "ol")
	p.AllowStyles(strings.Fields(`color background background-color font-family font-style font-weight text-align text-decoration
		vertical-align border-collapse border-radius`)...).Matching(styleValue).Globally()
	p.AllowStyles("font-size").Matching(regexp.MustCompile(`^([1-4]?\d(\.\d+)?p[xt]|(x-)?(small|large)|medium)$`)).Globally()
	// The padding and border of an inline element can cover its neighbors, so only blocks may have them.
	p.AllowStyles(strings.Fields(`margin margin-top margin-bottom margin-left padding padding-top padding-right padding-bottom
		padding-left border border-top border-right border-bottom border-left max-width`)...).
		Matching(styleValue).OnElements("blockquote", "div", "p", "table", "td", "th")
	return p
}
