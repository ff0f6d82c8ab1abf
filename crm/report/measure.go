package report

import (
	"cmp"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// A Measure is a number or date that is computed for each group.
type Measure struct {
	Name  string // name of the result column
	*Expr        // its operands are aggregates, windows and constants

	source string // as the user wrote it
}

// An Aggregate reduces the records of a group to one value.
type Aggregate struct {
	Fn       Fn
	Arg      *Expr       // nil for a count of records and for CountDistinct
	Distinct *Group      // for CountDistinct
	Percent  crm.Value   // for Median and Percentile: from 0 to 100
	Where    *query.Expr // nil: every record of the group

	period *query.Expr // a second condition; see planAggregates
	index  int         // in Report.aggregates
}

// A Fn is an aggregate function.
type Fn uint8

// The aggregate functions. They ignore nulls. If there are no values, the counts are 0 and the others are null.
const (
	Count Fn = iota
	Sum
	Avg
	Min
	Max
	CountDistinct
	Median
	Percentile
)

var fnNames = []string{"count", "sum", "avg", "min", "max", "count_distinct", "median", "percentile"}

// String returns the function's name in report syntax.
func (f Fn) String() string { return fnNames[f] }

// IsCount reports whether f is Count or CountDistinct.
func (f Fn) IsCount() bool { return f == Count || f == CountDistinct }

func (f Fn) isQuantile() bool { return f == Median || f == Percentile }

// collects reports whether f needs memory for each record.
func (f Fn) collects() bool { return f == CountDistinct || f.isQuantile() }

// String returns the aggregate as Compile reads it.
func (a *Aggregate) String() string {
	var args string
	switch {
	case a.Distinct != nil:
		args = a.Distinct.String()
	case a.Fn == Percentile:
		args = a.Arg.String() + "," + a.Percent.Number()
	case a.Arg != nil:
		args = a.Arg.String()
	}
	if a.Where != nil {
		args = strings.TrimSpace(args + " where " + a.Where.String())
	}
	if args == "" {
		return a.Fn.String()
	}
	return a.Fn.String() + "(" + args + ")"
}

// isMoney reports whether the aggregate is an amount.
func (a *Aggregate) isMoney() bool { return !a.Fn.IsCount() && a.Arg.Money }

// readsMoney reports whether the aggregate is computed from amounts, which must then be in one currency per record.
func (a *Aggregate) readsMoney() bool { return !a.Fn.IsCount() && a.Arg.readsMoney() }

// A Window relates the value of Arg in a row to its base, which is its value over other rows.
type Window struct {
	Fn     WindowFn
	Arg    *Expr // has no windows
	Within []int // for Overall and Share: indexes of the groups that the other rows have in common with the row
	Lag    int   // for Previous and Change: the number of periods to go back

	text      string // as Compile reads it
	period    string // filter for the period of the base; "" for all time
	extended  bool   // period includes the previous bucket of every row
	own, base *Expr  // Arg over the report's period, and over period
}

// A WindowFn is a window function. The package documentation describes each.
type WindowFn string

// The window functions.
const (
	Overall   WindowFn = "overall"
	Share     WindowFn = "share"
	Running   WindowFn = "running"
	Previous  WindowFn = "previous"
	Change    WindowFn = "change"
	Retention WindowFn = "retention"
)

var windowFns = []WindowFn{Overall, Share, Running, Previous, Change, Retention}

func (f WindowFn) isPercent() bool { return f == Share || f == Change || f == Retention }

// IsPercent reports whether the measure is a percentage, in which 100 is the whole.
func (m Measure) IsPercent() bool {
	if w := m.Window; w != nil {
		return w.Fn.isPercent() || w.Arg.Op == opPercent
	}
	return m.Op == opPercent
}

func (c *compiler) measure(s *scanner, p part, alias string) (Measure, error) {
	a := c.parser(s, p)
	a.overGroups = true
	x, err := a.sum()
	if err == nil {
		err = a.expectEnd()
	}
	if err != nil {
		return Measure{}, err
	}
	if !x.contains(func(y *Expr) bool { return y.Aggregate != nil }) {
		return Measure{}, a.notAMeasure(p.at, p.text)
	}
	return Measure{Name: cmp.Or(alias, x.String()), Expr: x, source: p.text}, nil
}

func (a *exprParser) notAMeasure(at int, text string) error {
	return a.errorf(at, "%q is not a measure; "+
		"use %s, or one of these inside overall, share, running, previous, change or retention",
		text, strings.Join(fnNames, ", "))
}

// call parses an aggregate or a window, after its name.
func (a *exprParser) call(name string, at int) (*Expr, error) {
	fn, hasArgs := slices.Index(fnNames, name), a.accept('(')
	switch {
	case name == "count" && !hasArgs:
		return &Expr{Aggregate: &Aggregate{Fn: Count}, Kind: crm.Integer}, nil
	case fn >= 0 && !hasArgs:
		return nil, a.errorf(at+len(name), "missing argument; use %s(field)", name)
	case fn >= 0:
		return a.aggregate(Fn(fn))
	case hasArgs && slices.Contains(windowFns, WindowFn(name)):
		return a.window(WindowFn(name), at)
	}
	return nil, a.notAMeasure(at, name)
}

func (a *exprParser) aggregate(fn Fn) (x *Expr, err error) {
	a.overGroups = false
	defer func() { a.overGroups = true }()
	g, start := &Aggregate{Fn: fn}, a.pos
	switch {
	case fn == CountDistinct:
		g.Distinct = new(Group)
		if *g.Distinct, err = a.grouping(); err == nil && g.Distinct.Overlaps() {
			err = a.errorf(start, "%s can have several values; group by it to list them", g.Distinct)
		}
	case fn != Count || !a.atWhere():
		g.Arg, err = a.sum()
	}
	if err == nil && fn.isQuantile() {
		g.Percent, err = a.percent(fn)
	}
	if err == nil && a.atWhere() {
		g.Where, err = a.condition()
	}
	if err != nil {
		return nil, err
	}
	x = &Expr{Aggregate: g, Kind: crm.Integer}
	if !fn.IsCount() {
		x.Kind, x.Money, x.Digits = g.Arg.Kind, g.Arg.Money, g.Arg.Digits
	}
	if isTime(x.Kind) && fn != Min && fn != Max {
		return nil, a.errorf(start, "%s takes numbers; dates support only min, max and count", fn)
	}
	if fn == Sum && g.Arg.readsOnlyLinkedRecords() {
		linked := strings.ToLower(g.Arg.paths(nil)[0].Entity.Plural)
		return nil, a.errorf(start, "this sum would count linked %s once for every record that links to them; "+
			"report on %s instead", linked, linked)
	}
	if fn == Avg || fn.isQuantile() {
		x.Kind = crm.Decimal
	}
	return x, a.expectClose(operatorOrClose)
}

// readsOnlyLinkedRecords reports whether x has fields, and all belong to linked records. A column of a reference table
// does not count as one, because it describes each record that it is joined to.
func (x *Expr) readsOnlyLinkedRecords() bool {
	paths := x.paths(nil)
	return len(paths) > 0 && !slices.ContainsFunc(paths, func(p *query.Path) bool { return p.Link == nil || p.Link.Key != nil })
}

func (a *exprParser) percent(fn Fn) (crm.Value, error) {
	if fn == Median {
		return crm.DecimalValue(50, 0, ""), nil
	}
	hasComma := a.accept(',')
	word, at := a.word()
	v, ok := crm.ParseDecimal(word)
	if !hasComma || !ok || v.Rat().Cmp(hundred) > 0 {
		return v, a.errorf(at, "percentile requires a number from 0 to 100, as in percentile(amount, 90)")
	}
	return v, nil
}

func (a *exprParser) atWhere() bool {
	word, at := a.word()
	a.pos = at
	return word == "where"
}

// condition parses "where filter", up to the parenthesis that ends the aggregate.
func (a *exprParser) condition() (*query.Expr, error) {
	a.word()
	start := a.pos
	a.pos += indexTopLevel(a.src[start:a.end], ')')
	padding := strings.Map(func(r rune) rune { // keeps the positions in errors
		if r == '\n' {
			return r
		}
		return ' '
	}, a.src[:start])
	where, err := a.filter(padding + a.src[start:a.pos])
	if failure, ok := errors.AsType[*crm.Error](err); ok {
		relabeled := *failure
		relabeled.Op = a.op
		return nil, &relabeled
	}
	if where == nil && err == nil {
		return nil, a.unexpected("a condition")
	}
	return where, err
}

func (a *exprParser) window(fn WindowFn, at int) (*Expr, error) {
	arg, err := a.sum()
	switch {
	case err != nil:
		return nil, err
	case arg.contains(func(y *Expr) bool { return y.Window != nil }):
		return nil, a.errorf(at, "%s cannot contain overall, share, running, previous, change or retention", fn)
	case fn == Running && arg.contains(func(y *Expr) bool { return y.Aggregate != nil && y.Aggregate.Fn.isQuantile() }):
		return nil, a.errorf(at, "running cannot contain a median or percentile; use avg")
	case fn.isPercent() && isTime(arg.Kind):
		return nil, a.errorf(at, "%s takes a number, not a date", fn)
	}
	w := &Window{Fn: fn, Arg: arg, text: string(fn) + "(" + arg.String(), period: a.period.shifted(0)}
	switch fn {
	case Overall, Share:
		err = a.within(w)
	case Previous, Change:
		err = a.lag(w, at)
	case Retention:
		if w.period = ""; a.report.sinceGroup() < 0 {
			err = a.errorf(at, "retention requires a group such as since_first(order_date, account):month")
		}
	}
	if err != nil {
		return nil, err
	}
	w.text += ")"
	a.report.windows = append(a.report.windows, w)
	x := &Expr{Window: w, Kind: crm.Decimal}
	if !fn.isPercent() {
		x.Kind, x.Money, x.Digits = arg.Kind, arg.Money, arg.Digits
	}
	return x, a.expectClose(operatorOrClose)
}

// within parses the groups that may follow the argument of overall or share.
func (a *exprParser) within(w *Window) error {
	columns := a.report.columns()[:len(a.report.Groups)]
	for a.accept(',') {
		i, n := matchColumn(columns, a.src[a.pos:a.end])
		if i < 0 {
			return a.unexpected("one of the report's groups")
		}
		a.pos += n
		w.Within = append(w.Within, i)
		w.text += "," + columns[i].Name
	}
	return nil
}

// lag parses the number of periods that may follow the argument of previous or change, and sets the period to read.
func (a *exprParser) lag(w *Window, at int) error {
	if w.Lag = 1; a.accept(',') {
		word, at := a.word()
		if w.Lag, _ = strconv.Atoi(word); w.Lag < 1 || w.Lag > maxLag {
			return a.errorf(at, "the number of periods must be from 1 to %d", maxLag)
		}
		w.text += "," + word
	}
	i := a.report.axis()
	if i < 0 {
		if a.period.span.unit == Exact {
			return a.errorf(at, "%s requires a group such as order_date:month, or a period such as order_date:this_month", w.Fn)
		}
		w.period = a.period.shifted(w.Lag)
		return nil
	}
	axis := a.report.Groups[i]
	for j, g := range a.report.Groups {
		if j != i && g.changesWith(axis) {
			return a.errorf(at, "%s cannot compare along %s, because the report also groups by %s; remove one of the two", w.Fn, axis.Name, g.Name)
		}
	}
	switch {
	case a.period.span.unit == Exact || a.period.path.String() != axis.Path.String():
	case axis.Since:
		w.period = ""
	case axis.Cohort == nil:
		w.period, w.extended = a.period.extended(axis.Bucket, w.Lag), true
	}
	return nil
}

// changesWith reports whether going back along axis can imply another value of g, as with a month and its year.
func (g Group) changesWith(axis Group) bool {
	isFirst := func(g Group) bool { return g.Cohort != nil && !g.Since }
	if g.Path == nil || g.Path.String() != axis.Path.String() || isFirst(g) != isFirst(axis) || g.Since != axis.Since {
		return false
	}
	switch g.Cycle {
	case Hour:
		return false
	case Weekday:
		return axis.Bucket == Day
	case MonthOfYear:
		return axis.Bucket != Year && axis.Bucket != FiscalYear
	}
	return true
}

// axis returns the index of the last group that is a series of periods, or -1.
func (r *Report) axis() int {
	for i, g := range slices.Backward(r.Groups) {
		if g.Bucket != Exact {
			return i
		}
	}
	return -1
}

func (r *Report) sinceGroup() int {
	return slices.IndexFunc(r.Groups, func(g Group) bool { return g.Since })
}
