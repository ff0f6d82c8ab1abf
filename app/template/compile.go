package template

import (
	"net/url"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/net/html"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/internal/locale"
	"github.com/tradepost-crm/tradepost/internal/mail/mailhtml"
)

const (
	maxPathLength = 5         // names in a path
	maxFields     = 200       // merge fields in a template
	maxValueBytes = 512 << 10 // of all values in a result, after escaping
)

// Compiled is a parsed template. It does not depend on the schema, and is safe for concurrent use.
type Compiled struct {
	locale  locale.Locale
	subject Text
	body    []segment
	fields  []*Field
}

// A segment is markup followed by the text of an element or of an attribute.
type segment struct {
	markup    string
	text      Text
	attribute string // "" for the text of an element
}

// Compile parses a template. The error has crm.CodeInvalid if a merge field is malformed, or is in a place where no
// escaping makes a value safe, such as a script or a style.
func Compile(t Template) (c *Compiled, err error) {
	c = &Compiled{locale: locale.Parse(t.Language)}
	if c.subject, err = c.parseText("subject", t.Subject); err != nil {
		return nil, err
	}
	return c, c.addHTML(t.HTML)
}

func (c *Compiled) addHTML(source string) (err error) {
	z, inCode := html.NewTokenizer(strings.NewReader(source)), false
	for err == nil && z.Next() != html.ErrorToken {
		raw := string(z.Raw())
		token := z.Token()
		isTag := token.Type == html.StartTagToken || token.Type == html.SelfClosingTagToken
		switch {
		case isTag:
			err = c.addTag(token)
		case token.Type == html.CommentToken:
			err = c.addComment(raw)
		case token.Type != html.TextToken || !strings.Contains(token.Data, "{{"):
			c.body = append(c.body, segment{markup: raw})
		case inCode:
			err = app.Invalid("body", "a merge field cannot be used in a script or a style sheet")
		default:
			err = c.add(segment{}, token.Data)
		}
		inCode = isTag && (token.Data == "script" || token.Data == "style")
	}
	return err
}

// addComment finds the merge fields in markup for Outlook, which often repeats a button.
func (c *Compiled) addComment(raw string) error {
	start, markup, end, ok := mailhtml.CutConditional(raw)
	if !ok || !encodedField.MatchString(markup) {
		c.body = append(c.body, segment{markup: raw})
		return nil
	}
	c.body = append(c.body, segment{markup: start})
	err := c.addHTML(markup)
	c.body = append(c.body, segment{markup: end})
	return err
}

// encodedField matches a merge field that an editor has percent-encoded as part of a URL.
var encodedField = regexp.MustCompile(`(?i)(%7B%7B|\{\{).*?(%7D%7D|\}\})`)

func (c *Compiled) addTag(tag html.Token) error {
	markup := "<" + tag.Data
	for _, a := range tag.Attr {
		value := encodedField.ReplaceAllStringFunc(a.Val, func(s string) string {
			if decoded, err := url.PathUnescape(s); err == nil {
				return decoded
			}
			return s
		})
		markup += " " + a.Key + `="`
		if !strings.Contains(value, "{{") {
			markup += html.EscapeString(value) + `"`
			continue
		}
		if !slices.Contains([]string{"a href", "a title", "img alt", "v:rect href", "v:roundrect href"}, tag.Data+" "+a.Key) {
			return app.Invalid("body", "a merge field cannot be used in the attribute %q; use it in text or in a link", app.Truncate(a.Key))
		}
		if err := c.add(segment{markup: markup, attribute: a.Key}, value); err != nil {
			return err
		}
		markup = `"`
	}
	if tag.Type == html.SelfClosingTagToken {
		markup += "/"
	}
	c.body = append(c.body, segment{markup: markup + ">"})
	return nil
}

func (c *Compiled) add(s segment, source string) (err error) {
	s.text, err = c.parseText("body", source)
	for _, p := range s.text {
		if p.Field != nil && s.attribute == "href" {
			p.Field.inURL = true
		}
	}
	c.body = append(c.body, s)
	return err
}

// parseText is like [Parse], but refuses expressions.
func (c *Compiled) parseText(item, source string) (Text, error) {
	t, err := Parse(item, source)
	for _, p := range t {
		if p.Field == nil {
			continue
		}
		if !p.Field.IsPath() {
			return nil, app.Invalid(item,
				"%q is not a merge field; write up to %d names with dots between them, such as {{ account.name }}",
				app.Truncate("{{ "+p.Field.Source+" }}"), maxPathLength)
		}
		if c.fields = append(c.fields, p.Field); len(c.fields) > maxFields {
			return nil, tooManyFields(item)
		}
	}
	return t, err
}
