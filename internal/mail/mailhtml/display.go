package mailhtml

import (
	"iter"
	"strings"

	"golang.org/x/net/html"

	"github.com/tradepost-crm/tradepost/crm/quoting"
)

// Display is an email body that is safe to show. It runs no script, submits nothing, loads nothing, and
// positions nothing. Each fragment closes the elements that it opens, and no others.
type Display struct {
	HTML          string // the new text
	Quoted        string // the earlier messages quoted at the end; empty if there are none
	BlockedImages int    // the number of remote images that were removed
}

// ForDisplay sanitizes untrusted HTML and splits off the trailing quote. Links open in a new tab without a
// referrer. An image is replaced by its alternative text unless it is a PNG, JPEG, GIF or WebP data URL, or a cid: URL.
func ForDisplay(source string) Display {
	var d Display
	for _, t := range tokens(source) {
		if src := strings.ToLower(attribute(t, "src")); t.Data == "img" && (strings.HasPrefix(src, "http") || strings.HasPrefix(src, "//")) {
			d.BlockedImages++
		}
	}
	safe := sanitize(displayPolicy(), source)
	text := render(safe)
	split := len(safe)
	if i := quoting.Trailing(text.lines); i < len(text.lines) {
		split = text.offsets[i]
	}
	var open []html.Token
	d.HTML, open = balance(nil, safe[:split])
	if ToText(safe[split:]) != "" {
		d.Quoted, _ = balance(open, safe[split:])
	}
	return d
}

// balance returns sanitized HTML inside the elements parents, with an end tag for every start tag. It also
// returns the elements that were still open at the end of source.
func balance(parents []html.Token, source string) (string, []html.Token) {
	var out strings.Builder
	var open []html.Token
	depth := map[string]int{}
	push := func(t html.Token) {
		t.Type = html.StartTagToken
		out.WriteString(t.String())
		if t.Data != "br" && t.Data != "hr" && t.Data != "img" {
			open = append(open, t)
			depth[t.Data]++
		}
	}
	pop := func() string {
		name := open[len(open)-1].Data
		open = open[:len(open)-1]
		depth[name]--
		out.WriteString("</" + name + ">")
		return name
	}
	for _, t := range parents {
		push(t)
	}
	for _, t := range tokens(source) {
		switch {
		case t.Type == html.TextToken:
			out.WriteString(t.String())
		case t.Type == html.EndTagToken:
			for depth[t.Data] > 0 && pop() != t.Data {
			}
		case t.Data == "img" && attribute(t, "src") == "":
			out.WriteString(html.EscapeString(attribute(t, "alt")))
		default:
			push(t)
		}
	}
	unclosed := open
	for len(open) > 0 {
		pop()
	}
	return strings.TrimSpace(out.String()), unclosed
}

// tokens yields the tags and text of source, each with the byte offset of its end.
func tokens(source string) iter.Seq2[int, html.Token] {
	return func(yield func(int, html.Token) bool) {
		z := html.NewTokenizer(strings.NewReader(source))
		for end, kind := 0, z.Next(); kind != html.ErrorToken; kind = z.Next() {
			end += len(z.Raw())
			if kind != html.CommentToken && kind != html.DoctypeToken && !yield(end, currentToken(z, kind)) {
				return
			}
		}
	}
}

func attribute(t html.Token, name string) string {
	for _, a := range t.Attr {
		if a.Key == name {
			return strings.TrimSpace(a.Val)
		}
	}
	return ""
}
