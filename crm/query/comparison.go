package query

import (
	"errors"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

var swappedOperandsOp = map[Op]Op{Eq: Eq, Ne: Ne, Lt: Gt, Le: Ge, Gt: Lt, Ge: Le}

// buildComparison builds the condition "left op right". at is the byte offset of op.
func (p *parser) buildComparison(left operand, op Op, at int, right operand) (*Node, error) {
	switch {
	case left.kind == isCondition || right.kind == isCondition:
		return nil, p.errorf(at, "a condition cannot be compared; use !(…) to negate it")
	case op == In:
		return p.membership(left, at, right)
	case left.kind == isPath && right.kind == isLiteral:
		return p.compare(left.path, op, at, right.lit)
	case left.kind == isLiteral && right.kind == isPath:
		return p.compare(right.path, swappedOperandsOp[op], at, left.lit)
	case left.kind == isPath && right.kind == isPath:
		return p.comparePaths(left.path, op, at, right.path)
	case left.kind == isList || right.kind == isList:
		return nil, p.errorf(at, "a list is allowed only after the in operator")
	}
	return nil, p.errorf(at, "two literals cannot be compared; one side must be a field")
}

// membership builds the conditions `field in [list]` and `"element" in set`.
func (p *parser) membership(left operand, at int, right operand) (*Node, error) {
	switch {
	case left.kind == isPath && right.kind == isList:
		return p.oneOf(left.path, at, right.list)
	case left.kind == isLiteral && right.kind == isPath && right.path.Kind() == crm.Choices:
		return p.element(right.path, left.lit)
	case right.kind == isPath:
		return nil, p.errorf(right.at, "%s is not a set; it is of kind %s", right.path, right.path.Kind())
	}
	return nil, p.errorf(at, `expected field in ["a", "b"] or "a" in field`)
}

func (p *parser) oneOf(path *Path, at int, list []RawLiteral) (*Node, error) {
	if path.Kind() == crm.Choices || path.Kind() == crm.Address || path.Kind().Opaque() {
		return nil, p.notComparableError(path, at)
	}
	n := &Node{Op: In, Path: path}
	for _, lit := range list {
		v, err := p.typedValue(path, lit)
		if err != nil {
			return nil, err
		}
		if v.IsNull() {
			return nil, p.errorf(lit.At, "a list cannot contain null or empty text; add || %s == null", path)
		}
		n.Values = append(n.Values, v)
	}
	return p.finishComparison(n)
}

// finishComparison prepares the values of a comparison for matching. A national phone number also matches
// its international form, in which it is usually stored.
func (p *parser) finishComparison(n *Node) (*Node, error) {
	if err := p.bindRates(n); err != nil {
		return nil, err
	}
	written := n.Values
	if n.Path.Kind() == crm.Phone && p.international != nil {
		for _, v := range written {
			w, err := p.international(v)
			if err != nil {
				return nil, err
			}
			if !w.Equal(v) {
				n.Values = append(n.Values, w)
			}
		}
	}
	n.fold()
	n.resolveSettings()
	if len(n.Values) == len(written) {
		return n, nil
	}
	negated := n.Op == Ne
	if n.Op = In; negated {
		return &Node{Op: Not, Children: []*Node{n}}, nil
	}
	return n, nil
}

func (p *parser) element(path *Path, lit RawLiteral) (*Node, error) {
	if lit.Kind != TextLiteral {
		return nil, p.errorf(lit.At, "an element of %s must be a quoted string", path)
	}
	v, err := p.parseText(path, lit)
	if err != nil {
		return nil, err
	}
	if len(v.Set()) != 1 {
		return nil, p.errorf(lit.At, "expected one element; join several conditions with &&")
	}
	return &Node{Op: Elem, Path: path, Values: []crm.Value{v}, folded: []string{crm.FoldText(v.Set()[0])}}, nil
}

func (p *parser) compare(path *Path, op Op, at int, lit RawLiteral) (*Node, error) {
	if path.Kind() == crm.Encrypted && lit.Kind != NullLiteral {
		return p.compareEncrypted(path, op, at, lit)
	}
	v := crm.Value{}
	if lit.Kind != NullLiteral {
		if path.Kind() == crm.Choices || path.Kind() == crm.Address || path.Kind() == crm.File {
			return nil, p.notComparableError(path, at)
		}
		var err error
		if v, err = p.typedValue(path, lit); err != nil {
			return nil, err
		}
	}
	switch {
	case v.IsNull() && op == Eq:
		return &Node{Op: Null, Path: path}, nil
	case v.IsNull() && op == Ne:
		return &Node{Op: Present, Path: path}, nil
	case v.IsNull():
		return nil, p.errorf(at, "null cannot be ordered; use == null or != null")
	case op != Eq && op != Ne && !isOrdered(path.Kind()):
		return nil, p.errorf(at, "values of kind %s cannot be ordered; use == or !=", path.Kind())
	}
	return p.finishComparison(&Node{Op: op, Path: path, Values: []crm.Value{v}})
}

// compareEncrypted builds an == or != condition on an encrypted field.
func (p *parser) compareEncrypted(path *Path, op Op, at int, lit RawLiteral) (*Node, error) {
	switch {
	case op != Eq && op != Ne || lit.Kind != TextLiteral:
		return nil, p.errorf(at, "%s is encrypted; use == with the exact text", path)
	case !path.Field.Indexed:
		return nil, p.errorf(at, "%s is encrypted and not indexed, so it cannot be searched", path)
	case p.find == nil:
		return nil, p.errorf(at, "%s is encrypted; it can be searched only in lists, with permission to reveal it", path)
	}
	return &Node{Op: op, Path: path, Values: []crm.Value{crm.TextValue(lit.Text)}, matchEncrypted: p.find(path.Field, path.Entity, lit.Text)}, nil
}

func isOrdered(k crm.Kind) bool { return k != crm.Bool && k != crm.Link && k != crm.Phone }

func (p *parser) notComparableError(path *Path, at int) error {
	if path.Kind() == crm.Choices {
		return p.errorf(at, `%s is a set; test for an element, such as "red" in %s`, path, path)
	}
	if path.Kind() == crm.Encrypted {
		return p.errorf(at, "%s is encrypted; use == with a single value", path)
	}
	if path.Kind() == crm.File {
		return p.errorf(at, "%s holds file content, which cannot be searched", path)
	}
	return p.errorf(at, "%s is an address; specify a part, such as %s.city", path, path)
}

// fold fills n.folded with the case- and accent-folded forms of n.Values, if they are text.
func (n *Node) fold() {
	if !IsText(n.Path.Kind()) {
		return
	}
	n.folded = make([]string, len(n.Values))
	for i, v := range n.Values {
		n.folded[i] = crm.FoldText(v.Str())
	}
}

// IsText reports whether values of kind k are strings, available through Str.
func IsText(k crm.Kind) bool {
	switch k {
	case crm.Text, crm.Choice, crm.Email, crm.Phone, crm.URL:
		return true
	}
	return false
}

// typedValue converts a literal to a value of the path's kind.
func (p *parser) typedValue(path *Path, lit RawLiteral) (crm.Value, error) {
	k := path.Kind()
	compatible := false
	switch lit.Kind {
	case TextLiteral:
		compatible = IsText(k) || k == crm.Link || path.Field.Money
	case NumberLiteral:
		compatible = k == crm.Integer || k == crm.Decimal
	case BoolLiteral:
		compatible = k == crm.Bool
	case DateLiteral:
		compatible = k == crm.Date || k == crm.Instant
	case TimestampLiteral:
		compatible = k == crm.Instant
	}
	if !compatible {
		return crm.Value{}, p.errorf(lit.At, "%s is of kind %s; compare it with %s", path, k, exampleLiteral(k))
	}
	if err := p.checkTime(lit); err != nil {
		return crm.Value{}, err
	}
	v, err := p.parseText(path, lit)
	if err == nil && lit.Kind == TextLiteral && k == crm.Decimal && v.Currency() == "" {
		return v, p.errorf(lit.At, `a quoted amount needs a currency, such as "1000 EUR"; write plain numbers without quotes`)
	}
	if err == nil && lit.Kind == DateLiteral && k == crm.Instant && p.zone != nil {
		v = crm.InstantValue(crm.StartOfDay(crm.DateValue(v.Time()), p.zone))
	}
	if y := v.Time().Year(); err == nil && k == crm.Instant && (y < 1000 || y > 9999) {
		return v, p.errorf(lit.At, "the year %d is not between 1000 and 9999", y)
	}
	return v, err
}

// exampleLiteral describes a valid literal of kind k, for error messages.
func exampleLiteral(k crm.Kind) string {
	switch k {
	case crm.Integer:
		return "a whole number, such as 5"
	case crm.Decimal:
		return "a number, such as 12.50"
	case crm.Bool:
		return "true or false"
	case crm.Date:
		return `a date, such as date("2026-01-31")`
	case crm.Instant:
		return `a timestamp, such as timestamp("2026-01-31T10:00:00Z")`
	case crm.Link:
		return `a quoted record ID`
	}
	return `a quoted string, such as "abc"`
}

func (p *parser) checkTime(lit RawLiteral) error {
	switch lit.Kind {
	case DateLiteral:
		if _, err := time.Parse(time.DateOnly, lit.Text); err != nil {
			return p.errorf(lit.At, `%s is not a date; use the format date("2026-01-31")`, quote(truncate(lit.Text)))
		}
	case TimestampLiteral:
		if _, err := time.Parse(time.RFC3339Nano, lit.Text); err != nil {
			return p.errorf(lit.At, `%s is not a timestamp; use the format timestamp("2026-01-31T10:00:00Z")`, quote(truncate(lit.Text)))
		}
	}
	return nil
}

// parseText parses the literal with the field's parser and adds the position to any error.
func (p *parser) parseText(path *Path, lit RawLiteral) (crm.Value, error) {
	f := path.literalField()
	v, err := f.ParseText(lit.Text)
	if err == nil && f.Source != "" { // a name can stand for several settings; see resolveSettings
		return crm.ChoiceValue(strings.TrimSpace(lit.Text)), nil
	}
	if err == nil {
		return v, nil
	}
	if p.anyChoice && f.Kind == crm.Choice {
		return crm.ChoiceValue(lit.Text), nil
	}
	perr := parseError{code: crm.CodeOf(err), text: err.Error()}
	if e, ok := errors.AsType[*crm.Error](err); ok {
		perr.text = path.String() + ": " + e.Message
	}
	if len(f.Options) > 0 {
		perr.text += Suggest(strings.TrimSpace(lit.Text), optionValues(f))
	}
	return crm.Value{}, perr.at(parseFilterOp, p.src, lit.At)
}

func optionValues(f *crm.Field) []string {
	values := make([]string, len(f.Options))
	for i, o := range f.Options {
		values[i] = o.Value
	}
	return values
}
