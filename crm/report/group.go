package report

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// A Group splits the records by the value at a path, or by a value that is computed from their fields.
type Group struct {
	Name   string      // name of the result column
	Path   *query.Path // nil if Expr is set
	Bucket Bucket
	Cycle  Cycle

	// Cohort, if not nil, replaces the date at Path with the earliest one among the records that have the same
	// value at Cohort. With Since, the group is the number of buckets from that date to the record's own.
	Cohort *query.Path
	Since  bool

	Expr  *Expr // a number that is not an amount
	Width int64 // if positive, Expr is rounded down to a multiple of it

	source string // as the user wrote it
}

// A Cycle is a recurring part of a date or instant. A result represents it by an Integer.
type Cycle string

// The cycles.
const (
	Hour        Cycle = "hour"          // 0 to 23
	Weekday     Cycle = "weekday"       // 1 for Monday to 7 for Sunday, as in ISO 8601
	MonthOfYear Cycle = "month_of_year" // 1 to 12
)

func (c Cycle) of(t time.Time) int64 {
	switch c {
	case Hour:
		return int64(t.Hour())
	case Weekday:
		return int64(t.Weekday()+6)%7 + 1
	}
	return int64(t.Month())
}

// Label formats a value of the cycle in English, as in "09:00", "Monday" or "January".
func (c Cycle) Label(n int64) string {
	switch c {
	case Hour:
		return fmt.Sprintf("%02d:00", n)
	case Weekday:
		return time.Weekday(n % 7).String()
	}
	return time.Month(n).String()
}

// RangeLabel formats a value of a group that has a Width, as in "30 – <60".
func RangeLabel(from, width int64) string { return fmt.Sprintf("%d – <%d", from, from+width) }

// String returns the group as Compile reads it, without a name.
func (g Group) String() string {
	switch {
	case g.Width > 0 && g.Expr.Path == nil:
		return fmt.Sprintf("(%s):%d", g.Expr, g.Width)
	case g.Width > 0:
		return fmt.Sprintf("%s:%d", g.Expr, g.Width)
	case g.Expr != nil:
		return g.Expr.String()
	case g.Since:
		return fmt.Sprintf("since_first(%s,%s):%s", g.Path, g.Cohort, g.Bucket)
	case g.Cohort != nil:
		return fmt.Sprintf("first(%s,%s):%s", g.Path, g.Cohort, g.Bucket)
	case g.Bucket != Exact || g.Cycle != "":
		return g.Path.String() + ":" + g.Bucket.String() + string(g.Cycle)
	}
	return g.Path.String()
}

// Field returns the field whose values the group shows, or nil if they are computed.
func (g Group) Field() *crm.Field {
	if g.Expr != nil || g.Cycle != "" || g.Cohort != nil {
		return nil
	}
	return g.Path.Field
}

// Overlaps reports whether the group is a set, so that a record can be in several rows.
func (g Group) Overlaps() bool { return g.Path != nil && g.Path.Kind() == crm.Choices }

func (g Group) column() Column {
	c := Column{Name: g.Name, Kind: crm.Integer, Cycle: g.Cycle, Width: g.Width, source: g.source}
	switch {
	case g.Since || g.Cycle != "" || g.Width > 0:
	case g.Expr != nil:
		c.Kind = g.Expr.Kind
	case g.Bucket != Exact:
		c.Kind, c.Bucket = crm.Date, g.Bucket
	case g.Overlaps():
		c.Kind, c.Overlapping = crm.Choice, true
	default:
		c.Kind, c.money = g.Path.Kind(), g.Path.IsAmount()
	}
	return c
}

func (g Group) paths(out []*query.Path) []*query.Path {
	switch {
	case g.Expr != nil:
		return g.Expr.paths(out)
	case g.Cohort != nil:
		return append(out, g.Path, g.Cohort)
	}
	return append(out, g.Path)
}

// link returns the link to the records that determine the group, or nil for the report's own.
func (g Group) link() *query.Link {
	if g.Expr != nil || g.Cohort != nil {
		return nil
	}
	return g.Path.Link
}

func (c *compiler) group(s *scanner, p part, alias string) (Group, error) {
	a := c.parser(s, p)
	g, err := a.grouping()
	if err != nil {
		return g, err
	}
	g.Name, g.source = cmp.Or(alias, g.String()), p.text
	return g, a.expectEnd()
}

// grouping parses a group, which may also be the argument of count_distinct.
func (a *exprParser) grouping() (g Group, err error) {
	word, start := a.word()
	switch next := a.peek(); {
	case next == '(' && (word == "first" || word == "since_first"):
		g.Since = word != "first"
		err = a.cohort(&g)
	case word == "" || strings.IndexByte("+-*/(", next) >= 0:
		a.pos = start
		g.Expr, err = a.sum()
	default:
		a.pos = start
		g.Path, err = a.groupablePath()
	}
	if err == nil && a.accept(':') {
		err = a.interval(&g)
	}
	switch {
	case err != nil:
		return g, err
	case g.Cohort != nil && g.Cohort.Kind() == crm.Choices:
		return g, a.errorf(start, "%s can have several values, so it does not identify a customer", g.Cohort)
	case g.Cohort != nil && g.Bucket == Exact:
		return g, a.errorf(a.pos, "%s requires a period, as in %[1]s(order_date, account):month", word)
	case g.Expr != nil && (isTime(g.Expr.Kind) || g.Expr.readsMoney()):
		return g, a.errorf(start, "a formula or range in a group must be a number that does not depend on a currency")
	}
	return g, nil
}

func (a *exprParser) groupablePath() (*query.Path, error) {
	word, at := a.word()
	p, err := query.PathAt(a.schema, a.report.Entity, word, a.op, a.src, at)
	if err == nil && p.Kind() == crm.Address {
		return nil, a.errorf(at, "cannot group by a field of kind %s", p.Kind())
	}
	return p, err
}

// cohort parses "(date, key)".
func (a *exprParser) cohort(g *Group) (err error) {
	a.accept('(')
	if g.Path, err = a.groupablePath(); err != nil {
		return err
	}
	if !a.accept(',') {
		return a.unexpected("a comma and the field that identifies a customer")
	}
	if g.Cohort, err = a.groupablePath(); err != nil {
		return err
	}
	return a.expectClose(")")
}

// interval parses what follows the colon of a group: a bucket, a cycle or a width.
func (a *exprParser) interval(g *Group) error {
	word, at := a.word()
	if g.Expr == nil && g.Cohort == nil && (g.Path.Kind() == crm.Integer || g.Path.Kind() == crm.Decimal) {
		g.Expr, g.Path = fieldExpr(g.Path), nil
	}
	if g.Expr != nil {
		if g.Width, _ = strconv.ParseInt(word, 10, 64); g.Width < 1 || g.Width > 1e15 {
			return a.errorf(at, "a number can be grouped into ranges whose width is a positive whole number, not %q", word)
		}
		return nil
	}
	bucket, isBucket := ParseBucket(word)
	switch kind, cycle := g.Path.Kind(), Cycle(word); {
	case !isTime(kind):
		return a.errorf(at, "%s is not a date: its kind is %s", g.Path, kind)
	case isBucket:
		g.Bucket = bucket
	case cycle == Hour && kind == crm.Date:
		return a.errorf(at, "%s has no time of day", g.Path)
	case cycle == Hour || cycle == Weekday || cycle == MonthOfYear:
		g.Cycle = cycle
	default:
		return a.errorf(at, "a date can be grouped by day, week, month, quarter, year, fiscal_quarter, fiscal_year, "+
			"hour, weekday or month_of_year, not %q", word)
	}
	return nil
}
