package mailhtml

import (
	"regexp"
	"strings"

	"golang.org/x/net/html"
)

// Sanitize returns HTML that is safe to send, and looks like source in a mail client. It keeps the document's structure,
// style sheets, remote images and fonts, and Outlook's conditional comments and VML. It removes scripts, event handlers,
// forms, frames, other comments, and URLs that are relative or have an unsafe scheme, so fill in merge fields first.
// Content after the end of a document, such as a signature, moves into its body.
//
// The result can restyle a page and load from other hosts. To show it, use [ForDisplay] or a sandboxed frame.
func Sanitize(source string) string {
	var f filter
	f.run(source)
	if f.hasBody {
		f.out.WriteString("</body></html>")
	}
	return f.doctype + f.out.String()
}

// RemovedLinks returns the targets of the links that [Sanitize] turns into text.
func RemovedLinks(source string) (targets []string) {
	z := html.NewTokenizer(strings.NewReader(source))
	for kind := z.Next(); kind != html.ErrorToken; kind = z.Next() {
		if kind != html.StartTagToken {
			continue
		}
		if t := currentToken(z, kind); t.Data == "a" && !linkURL.MatchString(attribute(t, "href")) {
			targets = append(targets, attribute(t, "href"))
		}
	}
	return targets
}

// Append adds a fragment, such as a footer, to the end of the content of a result of [Sanitize].
func Append(sanitized, fragment string) string {
	content := strings.TrimSuffix(sanitized, "</body></html>")
	return content + fragment + sanitized[len(content):]
}

var conditionalComment = regexp.MustCompile(`(?is)^(<!--\[if [\w !&|().]+\]>)(.*)(<!\[endif\]-->)$`)

// CutConditional splits a comment such as <!--[if mso]>…<![endif]--> around the markup that only Outlook shows.
func CutConditional(comment string) (start, markup, end string, ok bool) {
	m := conditionalComment.FindStringSubmatch(comment)
	if m == nil {
		return "", "", "", false
	}
	return m[1], m[2], m[3], true
}

var (
	sentElements = setOf(textElements + ` a area aside bdi bdo body button col colgroup figcaption figure head html img kbd label
		link main map meta nav nobr picture samp source style time title var wbr xml`)
	// The tokenizer returns the content of these elements as one text, which is removed with them.
	removedElements = setOf("iframe noembed noframes script textarea")
	plainAttributes = setOf(`align alink alt bgcolor border bordercolor cellpadding cellspacing checked class clear color colspan content
		coords dir face for frame height hidden hspace id lang leftmargin link marginheight marginwidth media name noshade nowrap
		rel reversed role rowspan rules scope shape size sizes span start summary target text title topmargin type usemap
		valign value vlink vspace width yahoo
		angle arcsize aspect color2 coordorigin coordsize fill fillcolor filled inset opacity origin path position stroke
		strokecolor stroked strokeweight`)
	prefixedAttribute = regexp.MustCompile(`^(aria-|data-|xmlns:?)[a-z-]*$`)
	officeElement     = regexp.MustCompile(`^[ovw]:[a-z]+$`)
	plainDoctype      = regexp.MustCompile(`(?i)^<!doctype [\w\s"'/:.-]+>$`)
	// A conditionMarker starts or ends markup that every client except Outlook shows.
	conditionMarker = regexp.MustCompile(`(?i)^<!(--\[if [\w !&|().]+\]>\s*(<!(--\s*)?)?--|--\s*<!\[endif\]--|\[if [\w !&|().]+\]|\[endif\])>$`)

	linkURL     = regexp.MustCompile(`(?i)^\s*(https?://[^/\\]|mailto:|tel:|sms:|#|$)`)
	resourceURL = regexp.MustCompile(`(?i)^\s*(https?://|cid:|#default#|data:(image/(png|jpeg|gif|webp)|font/\w+);)`)
)

func setOf(words string) map[string]bool {
	set := map[string]bool{}
	for word := range strings.FieldsSeq(words) {
		set[word] = true
	}
	return set
}

// A filter writes the allowed tokens of an outgoing email. Bluemonday cannot do this: it drops the doctype, and either
// drops style sheets and comments or passes them unchecked.
type filter struct {
	out       strings.Builder
	doctype   string
	hasBody   bool
	inComment bool
}

func (f *filter) run(source string) {
	z, parent := html.NewTokenizer(strings.NewReader(source)), ""
	for kind := z.Next(); kind != html.ErrorToken; kind = z.Next() {
		raw, opened := source[:len(z.Raw())], ""
		source = source[len(raw):]
		switch kind {
		case html.DoctypeToken:
			if f.doctype == "" && plainDoctype.MatchString(raw) {
				f.doctype = raw
			}
		case html.CommentToken:
			f.comment(raw)
		case html.TextToken:
			if parent == "style" {
				f.out.WriteString(sanitizeCSS(string(z.Text())))
			} else if !removedElements[parent] {
				f.out.WriteString(html.EscapeString(string(z.Text())))
			}
		default:
			t := currentToken(z, kind)
			if f.tag(t, raw); t.Data == "noscript" {
				z.NextIsNotRawText()
			} else if kind != html.EndTagToken {
				opened = t.Data
			}
		}
		if (parent == "style" || parent == "title") && kind == html.TextToken && source == "" {
			f.out.WriteString("</" + parent + ">") // or it would hide a footer
		}
		parent = opened
	}
}

func (f *filter) comment(raw string) {
	if conditionMarker.MatchString(raw) {
		f.out.WriteString(raw)
	} else if start, markup, end, ok := CutConditional(raw); ok && !f.inComment {
		inner := filter{inComment: true}
		inner.run(markup)
		if s := inner.out.String(); !strings.Contains(s, "-->") && !strings.Contains(s, "--!>") {
			f.out.WriteString(start + s + end)
		}
	}
}

func (f *filter) tag(t html.Token, raw string) {
	switch {
	case t.Data == "input" && (attribute(t, "type") == "checkbox" || attribute(t, "type") == "radio"):
		// Style sheets use these for menus, accordions and carousels.
	case !sentElements[t.Data]:
		if !officeElement.MatchString(t.Data) {
			return
		}
		t.Data = strings.TrimLeft(raw, "</")[:len(t.Data)] // these are XML, in which case matters
	case t.Data == "meta" && attribute(t, "name") == "", t.Data == "link" && attribute(t, "rel") != "stylesheet":
		return
	case t.Data == "body" || t.Data == "html":
		if t.Type == html.EndTagToken {
			return
		}
		f.hasBody = true
	}
	kept := t.Attr[:0]
	for _, a := range t.Attr {
		if a.Key == "style" {
			a.Val = sanitizeCSS(a.Val)
		}
		if isSent(a) {
			kept = append(kept, a)
		}
	}
	t.Attr = kept
	f.out.WriteString(t.String())
}

func isSent(a html.Attribute) bool {
	switch a.Key {
	case "style":
		return true
	case "href":
		return linkURL.MatchString(a.Val)
	case "src", "background":
		return resourceURL.MatchString(a.Val)
	case "srcset":
		for candidate := range strings.SplitSeq(a.Val, ",") {
			if !resourceURL.MatchString(candidate) {
				return false
			}
		}
		return true
	}
	return plainAttributes[a.Key] || prefixedAttribute.MatchString(a.Key)
}

var (
	cssComment = regexp.MustCompile(`(?s)/\*.*?(\*/|$)|<!--|-->`)
	// cssCode matches what old clients run. An escape could spell any of it.
	cssCode = regexp.MustCompile(`(?is)expression\s*\(|script:|-moz-binding|behavior\s*:\s*url\([^#]|\\[0-9a-z].*\(|@\w*\\`)
	cssURL  = regexp.MustCompile(`(?i)url\(\s*['"]?|(@import|image-set\()\s*['"]`)
)

// sanitizeCSS removes the comments of a style sheet or attribute, and the declarations with code or an unsafe URL. It
// does not parse the rest, because email relies on invalid CSS that only some clients accept.
func sanitizeCSS(css string) string {
	if strings.Contains(css, "/*") || strings.Contains(css, "<!--") {
		css = cssComment.ReplaceAllString(css, " ")
	}
	var out strings.Builder
	for css != "" {
		end := strings.IndexAny(css, ";{}") + 1
		if end == 0 {
			end = len(css)
		}
		if part := css[:end]; isSafeCSS(part) {
			out.WriteString(part)
		} else {
			if strings.Count(part, "(") > strings.Count(part, ")") { // the delimiter is inside a URL
				end += strings.IndexByte(css[end:min(len(css), end+maxCSSURL)], ')') + 1
			}
			if last := css[end-1]; last == '{' || last == '}' {
				out.WriteByte(last)
			}
		}
		css = css[end:]
	}
	return strings.ReplaceAll(out.String(), "<", " ") // so that no parser finds a tag
}

// maxCSSURL bounds the search for the end of a removed URL, in bytes.
const maxCSSURL = 16 << 10

func isSafeCSS(part string) bool {
	if !strings.ContainsAny(part, "(@") {
		return true
	}
	for _, at := range cssURL.FindAllStringIndex(part, -1) {
		if !resourceURL.MatchString(part[at[1]:]) {
			return false
		}
	}
	return !cssCode.MatchString(part)
}
