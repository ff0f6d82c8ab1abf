package sqlengine

import (
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cockroachdb/apd/v3"
)

// A function is one overload of a scalar function or an operator. If an argument is NULL, so is the result, and
// eval is not called.
type function struct {
	id     int // index in library.all
	params []Type
	result Type
	eval   func(args) Value
}

// args holds the arguments of a function call, and the run that makes it.
type args struct {
	*run
	values []Value
}

func (a args) int(i int) int64              { return a.values[i].(int64) }
func (a args) double(i int) float64         { return a.values[i].(float64) }
func (a args) text(i int) string            { return a.values[i].(string) }
func (a args) numeric(i int) *apd.Decimal   { return decodeNumeric(a.values[i]) }
func (a args) time(i int, t Type) time.Time { return TimeOf(t, a.values[i], a.Zone) }

type library struct {
	all    []*function
	byName map[string][]*function

	// The compiler generates calls of these, which have no name.
	cast      *function // a value, its type and the new type
	singleRow *function // the number of rows of a subquery
}

var functions = sync.OnceValue(func() *library {
	l := &library{byName: map[string][]*function{}}
	l.addNumberFunctions()
	l.addTimeFunctions()
	l.addTextFunctions()
	l.add("version", Text, func(args) Value { return "PostgreSQL " + Version })
	l.add("current_database", Text, func(args) Value { return Database })
	l.add("current_schema", Text, func(args) Value { return PublicSchema })
	l.add("current_user", Text, func(a args) Value { return a.User })
	l.cast = l.add("", Unknown, func(a args) Value { return castValue(a.values[0], Type(a.int(1)), Type(a.int(2)), a.Zone) })
	l.singleRow = l.add("", Boolean, func(a args) Value {
		if a.int(0) > 1 {
			fail(stateCardinality, "a subquery that is used as a value returned more than one row")
		}
		return BoolValue(true)
	})
	return l
})

func (l *library) add(name string, result Type, eval func(args) Value, params ...Type) *function {
	f := &function{len(l.all), params, result, eval}
	l.all, l.byName[name] = append(l.all, f), append(l.byName[name], f)
	return f
}

// resolve returns the first overload that needs the fewest conversions. An argument of unknown type preferably
// gets the type of another argument.
func (l *library) resolve(name string, types []Type) (best *function) {
	bestCost := 0
	for _, f := range l.byName[name] {
		if !slices.EqualFunc(types, f.params, Type.widensTo) {
			continue
		}
		cost := 0
		for i, t := range types {
			if t != f.params[i] && (t != Unknown || !slices.Contains(types, f.params[i])) {
				cost++
			}
		}
		if best == nil || cost < bestCost {
			best, bestCost = f, cost
		}
	}
	if best == nil {
		noFunction(name, types)
	}
	return best
}

func noFunction(name string, types []Type) {
	fail(stateNoFunction, "the function or operator %.60s(%.200s) is not supported; check its name and the types of its arguments",
		name, strings.Join(mapSlice(types, Type.String), ", "))
}

func mapSlice[T, U any](in []T, f func(T) U) []U {
	out := make([]U, len(in))
	for i, v := range in {
		out[i] = f(v)
	}
	return out
}

// A memo keeps a bounded number of results that are slow to compute for every row.
type memo[K comparable, V any] struct{ values map[K]V }

func (m *memo[K, V]) get(key K, compute func(K) (V, error)) V {
	if v, ok := m.values[key]; ok {
		return v
	}
	v, err := compute(key)
	if err != nil {
		panic(err)
	}
	if m.values == nil || len(m.values) == 128 {
		m.values = map[K]V{}
	}
	m.values[key] = v
	return v
}
