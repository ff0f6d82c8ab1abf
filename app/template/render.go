package template

import (
	"cmp"
	"html"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/locale"
)

// A Result is a template with its merge fields filled in.
type Result struct {
	Subject string        // one line
	HTML    string        // values are escaped, but the template's own markup is not sanitized
	Missing []string      // merge fields that have neither a value nor a fallback, and were left empty
	Locale  locale.Locale // in which the values are formatted
}

// Render is [Compile] followed by [Compiled.Render].
func Render(rd *app.Reader, t Template, e *crm.Entity, rec *crm.Record, now time.Time) (Result, error) {
	c, err := Compile(t)
	if err != nil {
		return Result{}, err
	}
	return c.Render(rd, e, rec, now)
}

// Render fills in the merge fields for a record with what rd may read. Times are shown in the time zone of now. A
// value is never searched for merge fields. Render adds each record that it uses to the audit entry of rd's call; background
// work needs [app.App.BeginSend]. It returns the errors of [Compiled.Check], [app.Call.RequireAudit] and rd.
func (c *Compiled) Render(rd *app.Reader, e *crm.Entity, rec *crm.Record, now time.Time) (Result, error) {
	if err := cmp.Or(rd.RequireAudit(), c.Check(rd, e)); err != nil {
		return Result{}, err
	}
	r, err := c.newRenderer(rd, e, rec, now)
	if err != nil {
		return Result{}, err
	}
	return r.render(c)
}

// Fields returns the merge fields of the subject and the body. The caller must not change them.
func (c *Compiled) Fields() []*Field { return c.fields }

// Expand is like Render, for a caller that resolves, formats and audits the values itself.
func (c *Compiled) Expand(value func(*Field) (string, error)) (subject, body string, err error) {
	result, err := (&renderer{value: value}).render(c)
	return result.Subject, result.HTML, err
}

func (r *renderer) render(c *Compiled) (Result, error) {
	r.Subject = oneLine(r.expand(c.subject, verbatim, verbatim))
	var body strings.Builder
	for _, s := range c.body {
		body.WriteString(s.markup)
		switch s.attribute {
		case "":
			body.WriteString(r.expand(s.text, html.EscapeString, escapeLines))
		case "href":
			body.WriteString(html.EscapeString(r.link(s.text)))
		default:
			body.WriteString(r.expand(s.text, html.EscapeString, html.EscapeString))
		}
	}
	r.HTML = body.String()
	return r.Result, r.err
}

func verbatim(s string) string { return s }

func escapeLines(s string) string { return strings.ReplaceAll(html.EscapeString(s), "\n", "<br>") }

func escapeURLPart(s string) string { return strings.ReplaceAll(url.QueryEscape(s), "+", "%20") }

func oneLine(s string) string {
	return strings.Join(strings.FieldsFunc(s, func(r rune) bool { return r == ' ' || unicode.In(r, unicode.Cc, unicode.Zl, unicode.Zp) }), " ")
}

// A renderer builds one Result, and keeps the first error.
type renderer struct {
	Result
	value      func(*Field) (string, error)
	valueBytes int // written so far
	err        error
}

func (c *Compiled) newRenderer(rd *app.Reader, e *crm.Entity, rec *crm.Record, now time.Time) (*renderer, error) {
	s := &Scope{Reader: rd.Reader, Entity: rd.FullSchema().Entity(e.Name), Now: now}
	s.OnRecord = func(r crm.Row) { rd.DiscloseRefs(r.Record.Ref()) }
	if visible := rd.Schema().Entity(e.Name); visible != nil {
		rec, err := rd.FilterRecord(rec)
		if err != nil {
			return nil, err
		}
		if s.Record = visible.Row(rec); rec != nil {
			s.OnRecord(s.Record)
		}
	}
	fm, err := s.Formatter(c.locale)
	to, recipientErr := s.root(rootRecipient)
	if regional := locale.Parse(to.Text(field.Locale)); regional.Language() == fm.Locale.Language() {
		fm.Locale = regional
	}
	value := func(f *Field) (string, error) {
		v, err := s.ResolveText(f)
		return fm.For(f).Format(v), err
	}
	return &renderer{Result: Result{Locale: fm.Locale}, value: value}, cmp.Or(err, recipientErr)
}

func (r *renderer) expand(t Text, escapeLiteral, escapeValue func(string) string) string {
	var b strings.Builder
	for _, p := range t {
		b.WriteString(escapeLiteral(p.Literal))
		if f := p.Field; f != nil && r.err == nil {
			var value string
			value, r.err = r.value(f)
			if value == "" && !f.hasFallback && !slices.Contains(r.Missing, f.Source) {
				r.Missing = append(r.Missing, f.Source)
			}
			value = escapeValue(cmp.Or(value, f.Fallback))
			b.WriteString(value)
			if r.valueBytes += len(value); r.valueBytes > maxValueBytes {
				r.err = app.Invalid(f.item, "the merge fields have more than %d KiB of text; use fewer long fields", maxValueBytes>>10)
			}
		}
	}
	return b.String()
}

var safeURL = regexp.MustCompile(`^(?i:https?://|mailto:|tel:)`)

// link expands a URL, and returns "" unless its scheme is safe. Only a value at the very start may have a scheme and
// delimiters; the others are percent-encoded.
func (r *renderer) link(t Text) (link string) {
	if t[0].Literal == "" {
		link, t = r.expand(t[:1], verbatim, oneLine), t[1:]
	}
	if link += r.expand(t, verbatim, escapeURLPart); !safeURL.MatchString(link) {
		return ""
	}
	if strings.HasPrefix(link, "mailto:") {
		return strings.ReplaceAll(link, "%40", "@")
	}
	return link
}
