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
	"github.com/tradepost-crm/tradepost/internal/i18n"
	"github.com/tradepost-crm/tradepost/internal/locale"
	"github.com/tradepost-crm/tradepost/internal/postal"
	"github.com/tradepost-crm/tradepost/store"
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
	r := renderer{rd: rd, entity: rd.FullSchema().Entity(e.Name), now: now, roots: map[root]crm.Row{rootRecord: {}}}
	if visible := rd.Schema().Entity(e.Name); visible != nil {
		rec, r.err = rd.FilterRecord(rec)
		r.roots[rootRecord] = r.disclose(visible.Row(rec))
	}
	if r.Locale = c.locale; r.Locale == "" {
		r.Locale = cmp.Or(locale.Parse(r.root(rootSender).Text(field.Locale)), locale.English)
	}
	if regional := locale.Parse(r.root(rootRecipient).Text(field.Locale)); regional.Language() == r.Locale.Language() {
		r.Locale = regional
	}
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
	rd         *app.Reader
	entity     *crm.Entity // with its hidden fields
	now        time.Time
	roots      map[root]crm.Row // read on first use
	valueBytes int              // written so far
	err        error
}

func (r *renderer) keep(rec crm.Row, err error) crm.Row {
	r.err = cmp.Or(r.err, err)
	return rec
}

func (r *renderer) disclose(rec crm.Row) crm.Row {
	if rec.Exists() {
		r.rd.DiscloseRefs(rec.Record.Ref())
	}
	return rec
}

func (r *renderer) root(name root) crm.Row {
	if _, ok := r.roots[name]; !ok {
		read := func(rd *store.Reader) (crm.Row, error) { return Addressee(rd, r.roots[rootRecord]) }
		switch name {
		case rootSender:
			read = Sender
		case rootLetterhead:
			read = Letterhead
		}
		r.roots[name] = r.keep(read(r.rd.Reader))
	}
	return r.roots[name]
}

func (r *renderer) expand(t text, escapeLiteral, escapeValue func(string) string) string {
	var b strings.Builder
	for _, p := range t {
		b.WriteString(escapeLiteral(p.literal))
		if f := p.field; f != nil && r.err == nil {
			value := r.value(f)
			if value == "" && !f.hasFallback && !slices.Contains(r.Missing, f.name) {
				r.Missing = append(r.Missing, f.name)
			}
			value = escapeValue(cmp.Or(value, f.fallback))
			b.WriteString(value)
			if r.valueBytes += len(value); r.valueBytes > maxValueBytes {
				r.err = app.Invalid(f.in, "the merge fields have more than %d KiB of text; use fewer long fields", maxValueBytes>>10)
			}
		}
	}
	return b.String()
}

var safeURL = regexp.MustCompile(`^(?i:https?://|mailto:|tel:)`)

// link expands a URL, and returns "" unless its scheme is safe. Only a value at the very start may have a scheme and
// delimiters; the others are percent-encoded.
func (r *renderer) link(t text) (link string) {
	if t[0].literal == "" {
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

func (r *renderer) value(f *placeholder) string {
	from, path := f.split(r.entity)
	if from == rootToday {
		return r.Locale.Date(r.now)
	}
	rec := r.disclose(r.root(from))
	for ; len(path) > 0 && rec.Value(path[0]).Kind() == crm.Link; path = path[1:] {
		rec = r.disclose(r.keep(Linked(r.rd.Reader, rec, path[0])))
	}
	if !rec.Exists() {
		return ""
	}
	if len(path) == 0 || path[0] == "name" && rec.Field(field.Name) == nil {
		return rec.Title()
	}
	v := rec.Display(path[0])
	if len(path) == 1 {
		return r.format(rec.Entity, rec.Field(path[0]), v)
	}
	if i := slices.Index(addressParts, path[1]); i >= 0 && v.Kind() == crm.Address {
		a := v.Address()
		return []string{a.Street, a.City, a.State, a.PostalCode, a.Country}[i]
	}
	return ""
}

func (r *renderer) format(e *crm.Entity, f *crm.Field, v crm.Value) string {
	switch kind := v.Kind(); {
	case kind == crm.Decimal && f.Money:
		return r.Locale.Money(v)
	case kind == crm.Decimal && f.Percent:
		return r.Locale.Percent(v)
	case kind == crm.Decimal:
		return r.Locale.Number(v)
	case kind == crm.Date:
		return r.Locale.Date(v.Time())
	case kind == crm.Instant:
		t := v.Time().In(r.now.Location())
		return r.Locale.Date(t) + t.Format(", 15:04 MST")
	case kind == crm.Bool && v.Bool():
		return i18n.AppTexts(r.Locale.Language()).Say("Yes")
	case kind == crm.Bool:
		return i18n.AppTexts(r.Locale.Language()).Say("No")
	case kind == crm.Choice:
		return r.choice(e, f, v.Str())
	case kind == crm.Choices:
		var labels []string
		for _, value := range v.Set() {
			labels = append(labels, r.choice(e, f, value))
		}
		return strings.Join(labels, ", ")
	case kind == crm.Address:
		return strings.Join(postal.Lines(v.Address(), ""), "\n")
	}
	return v.String() // an integer is not grouped, because it may be a year or a reference number
}

func (r *renderer) choice(e *crm.Entity, f *crm.Field, value string) string {
	for _, o := range f.Options {
		if o.Value == value {
			label, language := cmp.Or(o.Label, value), r.Locale.Language()
			return cmp.Or(e.Translations[language][label], i18n.AppTexts(language).Choice(label))
		}
	}
	return value
}
