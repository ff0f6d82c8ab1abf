package template

import (
	"regexp"
	"strings"
	"unicode"

	"github.com/tradepost-crm/tradepost/app"
)

// A Text is unescaped text with merge fields.
type Text []Part

// A Part is a literal followed by a merge field, which may be nil.
type Part struct {
	Literal string
	Field   *Field
}

// A Field is one merge field.
type Field struct {
	Source   string // the path or expression as written
	Fallback string // replaces an empty value

	item        string   // names the text in errors
	path        []string // nil unless Source is a path
	hasFallback bool
	inURL       bool
}

// IsPath reports whether the field is a path, which a [Scope] resolves, as opposed to an expression.
func (f *Field) IsPath() bool { return f.path != nil }

var (
	pathSyntax = regexp.MustCompile(`^[\pL_][\pL\pN_]*(\.[\pL\pN_]+)*$`)
	// stringSyntax matches a leading string literal of CEL: raw, triple-quoted or plain.
	stringSyntax = regexp.MustCompile(`^(?s:[rR](?:""".*?"""|'{3}.*?'{3}|"[^"]*"|'[^']*')|` +
		`"""(?:\\.|[^\\])*?"""|'{3}(?:\\.|[^\\])*?'{3}|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*')`)
	// fallbackSyntax matches the rest of a field from its bar. Only a quoted fallback can have double braces.
	fallbackSyntax = regexp.MustCompile(`^\|(?s:[\s\pZ]*"([^"]*)"[\s\pZ]*|(.*?))\}\}`)
)

// Parse splits text into literals and merge fields. The error has crm.CodeInvalid and the given item if a field is not
// closed, or if there are more than 200.
func Parse(item, text string) (t Text, err error) {
	for inURL := false; text != ""; {
		literal, rest, found := strings.Cut(text, "{{")
		if !found {
			return append(t, Part{Literal: literal}), nil
		}
		if len(t) == maxFields {
			return nil, tooManyFields(item)
		}
		f, after := cutField(rest)
		if f == nil {
			return nil, app.Invalid(item,
				"the merge field %q has no closing }}; add it, or give the whole field the same formatting",
				app.Truncate("{{"+rest))
		}
		space := strings.LastIndexFunc(literal, unicode.IsSpace)
		inURL = inURL && space < 0 || strings.Contains(literal[space+1:], "://")
		f.item, f.inURL = item, inURL
		t, text = append(t, Part{literal, f}), after
	}
	return t, nil
}

func tooManyFields(item string) error {
	return app.Invalid(item, "a template can have at most %d merge fields", maxFields)
}

// cutField parses the text after {{, and returns what follows the field. The field is nil if it is not closed.
func cutField(text string) (f *Field, after string) {
	end := sourceEnd(text)
	if end < 0 {
		return nil, ""
	}
	f = &Field{Source: strings.TrimSpace(text[:end])}
	if pathSyntax.MatchString(f.Source) && strings.Count(f.Source, ".") < maxPathLength {
		f.path = strings.Split(f.Source, ".")
	}
	if after, closed := strings.CutPrefix(text[end:], "}}"); closed {
		return f, after
	}
	m := fallbackSyntax.FindStringSubmatch(text[end:])
	if m == nil || strings.Contains(m[2], "{{") {
		return nil, ""
	}
	f.Fallback, f.hasFallback = m[1]+strings.TrimSpace(m[2]), true
	return f, text[end+len(m[0]):]
}

// sourceEnd returns the index of the first single bar or }} outside of strings and braces, or -1.
func sourceEnd(text string) int {
	for i, depth := 0, 0; i < len(text); i++ {
		switch c, rest := text[i], text[i:]; {
		case c == '"' || c == '\'':
			if i > 0 && (text[i-1] == 'r' || text[i-1] == 'R') {
				i--
			}
			literal := stringSyntax.FindString(text[i:])
			if literal == "" {
				return -1
			}
			i += len(literal) - 1
		case strings.HasPrefix(rest, "||"):
			i++
		case c == '{':
			depth++
		case c == '}' && depth > 0:
			depth--
		case depth == 0 && (c == '|' || strings.HasPrefix(rest, "}}")):
			return i
		}
	}
	return -1
}
