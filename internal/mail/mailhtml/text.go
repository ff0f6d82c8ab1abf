package mailhtml

import (
	"regexp"
	"strconv"
	"strings"
	"unicode"

	"golang.org/x/net/html"
)

// maxQuoteDepth bounds the prefix of a quoted line, and so the size of the output.
const maxQuoteDepth = 8

// maxQuotes bounds the block quotes that FromText makes, because each turns one byte into 25.
const maxQuotes = 10_000

// ToText returns the plain text of HTML. Paragraphs are separated by a blank line, list items start with "- "
// or a number, quoted lines start with ">", and a link is followed by its target in parentheses. A superscript
// follows "^", struck text is between "~~", and table cells on one line are separated by "|".
func ToText(source string) string {
	return strings.Trim(strings.Join(render(source).lines, "\n"), "\n")
}

var webLink = regexp.MustCompile(`https?://[^\s<>"]*[^\s<>".,;:!?)\]']`)

// FromText returns HTML that shows plain text. It makes paragraphs, line breaks and links, and turns lines
// that start with ">" into block quotes.
func FromText(text string) string {
	var out strings.Builder
	depth, quotes, inParagraph := 0, 0, false
	// The added blank line closes all elements.
	for line := range strings.SplitSeq(text+"\n", "\n") {
		line = strings.TrimRight(line, " \t\r")
		level := 0
		for ; level < maxQuoteDepth && quotes < maxQuotes && strings.HasPrefix(line, ">"); level++ {
			line = strings.TrimPrefix(line[1:], " ")
		}
		if inParagraph && (line == "" || level != depth) {
			out.WriteString("</p>")
			inParagraph = false
		}
		out.WriteString(strings.Repeat("<blockquote>", max(0, level-depth)) + strings.Repeat("</blockquote>", max(0, depth-level)))
		depth, quotes = level, quotes+max(0, level-depth)
		switch {
		case line == "":
			continue
		case inParagraph:
			out.WriteString("<br>")
		default:
			out.WriteString("<p>")
			inParagraph = true
		}
		done := 0
		for _, span := range webLink.FindAllStringIndex(line, -1) {
			link := html.EscapeString(line[span[0]:span[1]])
			out.WriteString(html.EscapeString(line[done:span[0]]) + `<a href="` + link + `">` + link + "</a>")
			done = span[1]
		}
		out.WriteString(html.EscapeString(line[done:]))
	}
	return out.String()
}

// A renderer lays out HTML as lines of text.
type renderer struct {
	lines   []string
	offsets []int // for each line, the offset in the source after the content that precedes it

	line       strings.Builder
	contentEnd int    // the offset after the latest text or image, and the end tags directly after it
	gap        bool   // a blank line is due before the next text
	space      bool   // a space is due before the next text
	marker     string // the list marker that is due before the next text
	lists      []int  // the next number of each open list; 0 for bullets
	link       string // the target of the open link
	quotes     int
	lastQuotes int // the quote depth of the latest line
	pre        bool
	hidden     bool

	raised    bool // the next text is a superscript
	struck    bool // the next text is struck
	inStrike  bool // the line has a "~~" that is not closed yet
	cells     int  // the cells of this row that were opened since the latest text
	inColumns bool // this table has had two cells on one line, so an empty first cell is unlikely to be a margin
}

func render(source string) *renderer {
	r := &renderer{}
	start := 0
	for end, t := range tokens(source) {
		switch {
		case t.Type != html.TextToken:
			r.tag(t)
			if t.Data == "img" || t.Type == html.EndTagToken && r.contentEnd == start {
				r.contentEnd = end
			}
		case !r.hidden:
			r.text(t.Data, end)
		}
		start = end
	}
	r.endLine()
	return r
}

func (r *renderer) tag(t html.Token) {
	opens := t.Type != html.EndTagToken
	if t.Data == "tr" || t.Data == "table" {
		r.cells, r.inColumns = 0, r.inColumns && t.Data == "tr"
	}
	switch t.Data {
	case "script", "style", "title", "iframe", "noscript", "noembed", "noframes":
		r.hidden = opens
	case "br":
		r.lineBreak()
	case "div", "tr", "dt", "dd", "address", "article", "section", "header", "footer", "center", "caption":
		r.endLine()
	case "p", "h1", "h2", "h3", "h4", "h5", "h6", "hr", "table":
		r.endParagraph()
	case "pre":
		r.endParagraph()
		r.pre = opens
	case "td", "th":
		r.space = true
		if opens {
			r.cells++
		}
	case "sup":
		r.raised = opens
	case "s", "strike", "del":
		if r.struck = opens; !opens {
			r.endStrike()
		}
	case "blockquote":
		r.endParagraph()
		if opens {
			r.quotes++
		} else if r.quotes > 0 {
			r.quotes--
		}
	case "ul", "ol":
		if !opens && len(r.lists) > 0 {
			r.lists = r.lists[:len(r.lists)-1]
		}
		r.endParagraph()
		if opens && t.Data == "ol" {
			r.lists = append(r.lists, listNumber(t, "start", 1))
		} else if opens {
			r.lists = append(r.lists, 0)
		}
	case "li":
		r.endLine()
		r.marker = ""
		if i := len(r.lists) - 1; opens && i >= 0 && r.lists[i] > 0 {
			r.lists[i] = listNumber(t, "value", r.lists[i])
			r.marker = strconv.Itoa(r.lists[i]) + ". "
			r.lists[i]++
		} else if opens {
			r.marker = "- "
		}
	case "a":
		if r.line.Len() > 0 && !strings.HasSuffix(strings.TrimSuffix(r.line.String(), "/"), strings.TrimSuffix(r.link, "/")) {
			r.line.WriteString(" (" + r.link + ")")
		}
		href := attribute(t, "href")
		if r.link = strings.TrimPrefix(href, "mailto:"); r.link == href && !strings.HasPrefix(href, "http") {
			r.link = ""
		}
	}
}

// listNumber returns the positive number in an attribute, or else fallback.
func listNumber(t html.Token, name string, fallback int) int {
	if n, err := strconv.ParseInt(attribute(t, name), 10, 32); err == nil && n > 0 {
		return int(n)
	}
	return fallback
}

// text adds a text token that ends at the offset end.
func (r *renderer) text(s string, end int) {
	for _, c := range s {
		switch {
		case r.pre && c == '\n':
			r.lineBreak()
		case !r.pre && unicode.IsSpace(c):
			r.space = true
		default:
			r.separate()
			if r.struck && !r.inStrike {
				r.line.WriteString("~~")
			}
			if r.raised && !unicode.Is(unicode.So, c) { // a symbol such as ® means the same on the line
				r.line.WriteByte('^')
			}
			r.inStrike, r.raised, r.contentEnd = r.struck, false, end
			r.line.WriteRune(c)
		}
	}
}

// separate writes the pending separators between the latest text and the next.
func (r *renderer) separate() {
	switch {
	case r.line.Len() == 0:
		r.startLine()
		if r.inColumns && r.cells > 1 {
			r.line.WriteString(strings.Repeat("| ", r.cells-1))
		}
	case r.cells > 0:
		r.line.WriteString(" " + strings.Repeat("| ", r.cells))
		r.inColumns = true
	case r.space:
		r.line.WriteByte(' ')
	}
	r.space, r.cells = false, 0
}

func (r *renderer) endStrike() {
	if r.inStrike {
		r.line.WriteString("~~")
		r.inStrike = false
	}
}

func (r *renderer) startLine() {
	depth := min(r.quotes, maxQuoteDepth)
	if r.gap {
		r.lines = append(r.lines, strings.Repeat(">", min(depth, r.lastQuotes)))
		r.offsets = append(r.offsets, r.contentEnd)
	}
	r.offsets = append(r.offsets, r.contentEnd)
	if depth > 0 {
		r.line.WriteString(strings.Repeat(">", depth) + " ")
	}
	r.line.WriteString(r.marker)
	r.gap, r.marker, r.lastQuotes = false, "", depth
}

func (r *renderer) endLine() {
	r.endStrike()
	if r.line.Len() > 0 {
		r.lines = append(r.lines, r.line.String())
		r.line.Reset()
	}
}

func (r *renderer) lineBreak() {
	r.gap = r.line.Len() == 0
	r.endLine()
}

func (r *renderer) endParagraph() {
	r.endLine()
	r.gap = r.gap || len(r.lists) == 0
}
