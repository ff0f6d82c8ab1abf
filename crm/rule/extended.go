package rule

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"sync"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// CompileExtended is like [Compile], but also accepts paths over two links, reference tables, exists and segment.
// Their cost is not bounded and their results depend on the records that a node holds, so the expression must not
// decide a mutation.
func CompileExtended(schema *crm.Schema, e *crm.Entity, text string) (*Expr, error) {
	return compile(&binder{schema: schema, entity: e, text: text, extended: true}, (*binder).bindValue)
}

// CompileExtendedCondition is like [CompileExtended], but requires a boolean result.
func CompileExtendedCondition(schema *crm.Schema, e *crm.Entity, text string) (*Expr, error) {
	return compileCondition(&binder{schema: schema, entity: e, text: text, extended: true})
}

const notInRules = "a rule cannot use %s: it can read only its record and directly linked records; use a workflow instead"

// A predicate is a call of exists or segment.
type predicate struct {
	text string
	path *query.Path
}

// callSyntax matches a string, a comment, an opening parenthesis with the dotted name before it, or a closing one.
var callSyntax = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|//.*|((?:\w|\.\s*)*)\s*\(|\)`)
})

// extractPredicates replaces each predicate in b.text with an identifier, and keeps the positions of the rest. CEL
// cannot parse predicates, because it has a macro named exists.
func (b *binder) extractPredicates() error {
	text, start, depth := b.text, 0, 0
	var out strings.Builder
	copied := 0
	b.predicates = map[string]predicate{}
	for _, m := range callSyntax().FindAllStringSubmatchIndex(text, -1) {
		switch opens := m[2] >= 0; {
		case opens && depth > 0:
			depth++
		case opens && b.isPredicate(text[m[2]:m[3]]):
			start, depth = m[0], 1
		case text[m[0]] == ')' && depth > 1:
			depth--
		case text[m[0]] == ')' && depth == 1:
			call, name := text[start:m[1]], "_p"+strconv.Itoa(len(b.predicates))
			if !b.extended {
				return query.ErrorAt(parseExpressionOp, text, start, fmt.Sprintf(notInRules, "exists or segment"))
			}
			x, err := query.ParseWith(b.schema, b.entity, blank(text[:start])+call, query.Options{Segments: query.AnySegment})
			if err != nil {
				return err
			}
			b.predicates[name] = predicate{call, x.Root().Path}
			out.WriteString(text[copied:start] + name + blank(call)[len(name):])
			copied, depth = m[1], 0
		}
	}
	b.text = out.String() + text[copied:]
	return nil
}

// isPredicate reports whether a call of the dotted name is a predicate. exists on a set is a loop instead.
func (b *binder) isPredicate(name string) bool {
	if receiver, ok := strings.CutSuffix(name, ".exists"); ok {
		p, err := query.ParsePath(b.schema, b.entity, receiver)
		return err == nil && p.Kind() == crm.Link
	}
	return name == "exists" || name == "segment" || strings.HasSuffix(name, ".segment")
}

// blank replaces every character but line breaks with a space.
func blank(text string) string {
	return strings.Map(func(r rune) rune {
		if r == '\n' {
			return r
		}
		return ' '
	}, text)
}

// extendedValue returns the value of a slot whose path is not simple.
func (ev *evaluation) extendedValue(s *slot, r *crm.Record) (v crm.Value) {
	paths := query.Evaluator{View: ev.View}
	if s.predicate == "" {
		v = paths.Value(s.path, r.ID, r.Value)
	} else {
		// Parse it again, because a segment changes during the lifetime of an expression.
		var x *query.Expr
		x, paths.Err = query.ParseWith(ev.View.Schema(), ev.View.Schema().EntityByID(r.Entity), s.predicate, ev.Filter)
		v = crm.BoolValue(paths.Match(x, r.ID, r.Value))
	}
	ev.err = cmp.Or(ev.err, paths.Err)
	return v
}
