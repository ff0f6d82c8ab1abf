package document

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/net/html"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/internal/pdf"
)

const (
	indent       = 8.0
	paragraphGap = 3.0
	maxNesting   = 50
)

// An element is an open HTML element, with the formatting of its content.
type element struct {
	tag    string
	style  style
	column column
	href   string
	items  int // of a list, so far
}

// A richText lays out HTML in a flow.
type richText struct {
	*flow
	open   []element // never empty
	spans  []span    // of the current paragraph
	marker string    // bullet or number of the current paragraph
}

var (
	blockTags  = strings.Fields("address article blockquote center dd div dt footer h1 h2 h3 h4 h5 h6 header hr li ol p pre section table tr ul")
	whitespace = regexp.MustCompile(`\s+`)
	textAlign  = regexp.MustCompile(`text-align:\s*(\w+)`)
	alignments = map[string]alignment{"center": alignCenter, "right": alignRight}
)

// richText lays out sanitized HTML: paragraphs, headings, lists, quotations, emphasis and alignment. A table row
// becomes a line of text. The error has crm.CodeInvalid if there is an image.
func (f *flow) richText(source string) error {
	r := richText{flow: f, open: []element{{style: bodyStyle, column: f.body}}}
	for z := html.NewTokenizer(strings.NewReader(source)); z.Next() != html.ErrorToken; {
		switch t := z.Token(); {
		case t.Type == html.TextToken:
			r.write(t.Data)
		case t.Type == html.EndTagToken:
			r.close(t.Data)
		case t.Data == "img":
			return app.Invalid("html", "a letter or fax cannot contain images; remove them from the text")
		case t.Data == "br":
			r.keepEmptyLine()
			r.flush()
		default:
			r.start(t)
		}
	}
	r.flush()
	return nil
}

func (r *richText) current() *element { return &r.open[len(r.open)-1] }

// lastText returns the text of the last span of the current paragraph.
func (r *richText) lastText() string {
	if len(r.spans) == 0 {
		return ""
	}
	return string(r.spans[len(r.spans)-1].text)
}

func (r *richText) write(text string) {
	if text = whitespace.ReplaceAllString(text, " "); len(r.spans) == 0 || strings.HasSuffix(r.lastText(), " ") {
		text = strings.TrimPrefix(text, " ")
	}
	if text != "" {
		r.spans = append(r.spans, span{text: pdf.LineOf(text), style: r.current().style})
	}
}

func (r *richText) keepEmptyLine() {
	if len(r.spans) == 0 {
		r.y += bodyStyle.lineHeight()
	}
}

func (r *richText) start(t html.Token) {
	if slices.Contains(blockTags, t.Data) {
		r.flush()
	}
	parent := r.current()
	e := element{tag: t.Data, style: parent.style, column: parent.column}
	for _, a := range t.Attr {
		if m := textAlign.FindStringSubmatch(a.Val); a.Key == "style" && m != nil {
			e.column.align = alignments[m[1]]
		} else if a.Key == "href" {
			e.href = a.Val
		} else if first, err := strconv.Atoi(a.Val); a.Key == "start" && err == nil {
			e.items = first - 1
		}
	}
	switch t.Data {
	case "b", "strong", "th", "h3", "h4", "h5", "h6":
		e.style.Weight = pdf.Bold
	case "h1", "h2":
		e.style = bold(12)
	case "i", "em":
		e.style.italic = true
	case "u", "ins":
		e.style.underline = true
	case "s", "del", "strike":
		e.style.strike = true
	case "ul", "ol", "blockquote":
		if e.column.width > r.body.width/2 {
			e.column.x, e.column.width = e.column.x+indent, e.column.width-indent
		}
	case "li":
		if r.marker = "•"; parent.tag == "ol" {
			parent.items++
			r.marker = strconv.Itoa(parent.items) + "."
		}
	case "hr":
		r.reserve(paragraphGap)
		r.rule(e.column, r.y)
		r.y += paragraphGap
		return
	}
	if len(r.open) < maxNesting {
		r.open = append(r.open, e)
	}
}

// close ends the innermost element with that tag, and the elements in it.
func (r *richText) close(tag string) {
	i := len(r.open) - 1
	for i > 0 && r.open[i].tag != tag {
		i--
	}
	switch _, target, _ := strings.Cut(r.open[i].href, ":"); {
	case i == 0:
		return
	case !strings.Contains(r.lastText(), strings.Trim(target, "/")): // a link on paper needs its address
		r.write(" (" + strings.Trim(target, "/") + ")")
	case tag == "td" || tag == "th":
		r.write("\u2003 ")
	case slices.Contains(blockTags, tag):
		r.flush()
		inList := slices.ContainsFunc(r.open[:i+1], func(e element) bool { return e.tag == "li" })
		if !inList && tag != "div" && tag != "tr" {
			r.y += paragraphGap
		}
	}
	r.open = r.open[:i]
}

// flush lays out the current paragraph.
func (r *richText) flush() {
	if len(r.spans) == 0 {
		return
	}
	c := r.current().column
	if pdf.IsRightToLeft(r.spans[0].text) {
		c.align = cmp.Or(c.align, alignRight)
	}
	lines := r.wrap(r.spans, c.width)
	r.reserve(heightOf(lines[:min(2, len(lines))]))
	r.put(column{0, c.x - 2, alignRight}, r.y, r.lines(bodyStyle, c.x, r.marker)...)
	r.add(c, lines)
	r.spans, r.marker = nil, ""
}
