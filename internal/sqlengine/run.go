package sqlengine

import (
	"cmp"
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"modernc.org/libc"
	"modernc.org/sqlite"
	sqlite3 "modernc.org/sqlite/lib"
)

// A run is one execution of a Plan.
type run struct {
	Env
	ctx      context.Context
	scans    []*Scan
	memory   *Reservation
	err      error // the first error of a callback; SQLite passes on only its text
	zones    memo[string, *time.Location]
	patterns memo[likePattern, *regexp.Regexp]
}

// The driver never frees a registered callback, so callbacks are registered once and find their run by number.
var (
	runs    sync.Map // int64 to *run
	lastRun atomic.Int64
)

func runOf(id Value) *run {
	r, _ := runs.Load(id)
	return r.(*run)
}

// check records the error of a callback, which may be nil, and returns the reason to stop, if there is one.
func (r *run) check(err error) error {
	r.err = cmp.Or(r.err, context.Cause(r.ctx), err)
	return r.err
}

// Run returns the rows of the query. It reserves memory for indexes from work, and for the rows from result.
// SQLite's own memory, which all runs in the process share, is separately limited to the size of work's pool.
//
// The error is the cause of ctx, or an *Error unless the failure is internal.
func (p *Plan) Run(ctx context.Context, work, result *Reservation) ([][]Value, error) {
	for _, s := range p.allScans {
		for _, row := range s.fixedRows {
			if err := s.Add(work, func(column int) Value { return row[column] }); err != nil {
				return nil, err
			}
		}
	}
	id, r := lastRun.Add(1), &run{Env: p.env, ctx: ctx, scans: p.allScans, memory: work}
	runs.Store(id, r)
	defer runs.Delete(id)
	rows, err := p.execute(ctx, id, work.Pool.Limit, result)
	if err != nil {
		return nil, r.check(translateError(err))
	}
	return rows, nil
}

func (p *Plan) execute(ctx context.Context, id, heapBytes int64, result *Reservation) (out [][]Value, err error) {
	db := sql.OpenDB(connector{})
	defer db.Close()
	conn, err := db.Conn(ctx)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	for i := range p.allScans {
		if _, err := conn.ExecContext(ctx, fmt.Sprintf("CREATE VIRTUAL TABLE %s USING scan(%d, %d)", scanName(i), id, i)); err != nil {
			return nil, err
		}
	}
	if err := restrict(ctx, conn, heapBytes); err != nil {
		return nil, err
	}
	params := mapSlice(append([]Value{id}, p.constants...), func(v Value) any { return v })
	// The driver can interrupt a query only until its first row, so all rows are computed before that.
	rows, err := conn.QueryContext(ctx, "WITH result AS MATERIALIZED ("+p.sql+") SELECT * FROM result", params...)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	targets := mapSlice(p.Columns, func(Column) any { return new(any) })
	for rows.Next() {
		if err := rows.Scan(targets...); err != nil {
			return nil, err
		}
		row := mapSlice(targets, func(target any) Value { return *target.(*any) })
		if slices.ContainsFunc(row, isInfinite) {
			return nil, Errorf(stateOutOfRange, "a sum is out of range for the type %s", Double)
		}
		if err := result.Grow(rowBytes(row)); err != nil {
			return nil, err
		}
		out = append(out, row)
	}
	return out, rows.Err()
}

func isInfinite(v Value) bool { return v == math.Inf(1) || v == math.Inf(-1) }

// restrict limits the memory of a connection and keeps it from writing temporary files. It also denies
// everything but SELECT, in case of a bug in the compiler.
func restrict(ctx context.Context, conn *sql.Conn, heapBytes int64) error {
	tls := libc.NewTLS()
	defer tls.Close()
	sqlite3.Xsqlite3_hard_heap_limit64(tls, heapBytes) // the pragma cannot raise the limit
	if _, err := conn.ExecContext(ctx, "PRAGMA temp_store = MEMORY"); err != nil {
		return err
	}
	if _, err := sqlite.Limit(conn, sqlite3.SQLITE_LIMIT_LENGTH, maxTextBytes); err != nil {
		return err
	}
	return conn.Raw(func(c any) error {
		return c.(sqlite.AuthorizerRegisterer).RegisterAuthorizer(func(action sqlite.AuthorizerActionCode, _, _, _, _ string) sqlite.AuthorizerReturnCode {
			if action == sqlite.AuthSelect || action == sqlite.AuthRead || action == sqlite.AuthFunction {
				return sqlite.AuthorizerOK
			}
			return sqlite.AuthorizerDeny
		})
	})
}

func translateError(err error) error {
	if e, ok := errors.AsType[*sqlite.Error](err); ok {
		switch e.Code() & 0xff {
		case sqlite3.SQLITE_NOMEM, sqlite3.SQLITE_IOERR: // without files, an I/O error is a failed allocation
			return errOutOfMemory
		case sqlite3.SQLITE_TOOBIG:
			return errTextTooLong
		case sqlite3.SQLITE_ERROR:
			return Errorf(StateUnsupported, "the query is invalid or not supported: %v", e)
		}
	}
	return err
}

// A connector opens empty in-memory databases.
type connector struct{}

func (connector) Connect(context.Context) (driver.Conn, error) {
	d, err := sqliteDriver()
	if err != nil {
		return nil, err
	}
	return d.Open(":memory:")
}

func (connector) Driver() driver.Driver {
	d, _ := sqliteDriver() // Connect reports the error
	return d
}

var sqliteDriver = sync.OnceValues(func() (*sqlite.Driver, error) {
	tls, enable := libc.NewTLS(), libc.NewVaList(int32(1))
	defer tls.Close()
	defer libc.Xfree(tls, enable)
	if code := sqlite3.Xsqlite3_config(tls, sqlite3.SQLITE_CONFIG_MEMSTATUS, enable); code != sqlite3.SQLITE_OK {
		return nil, fmt.Errorf("enable SQLite's memory accounting, which its heap limit needs: error %d", code)
	}
	sum := func(average bool) *sqlite.FunctionImpl {
		return &sqlite.FunctionImpl{NArgs: 1, Deterministic: true, MakeAggregate: func(sqlite.FunctionContext) (sqlite.AggregateFunction, error) {
			return &numericSum{average: average}, nil
		}}
	}
	d := &sqlite.Driver{}
	return d, errors.Join(d.RegisterModule("scan", scanModule{}),
		d.RegisterDeterministicScalarFunction("apply", -1, apply),
		d.RegisterDeterministicScalarFunction("greatest", -1, extreme(1)),
		d.RegisterDeterministicScalarFunction("least", -1, extreme(-1)),
		d.RegisterFunction("numeric_sum", sum(false)),
		d.RegisterFunction("numeric_avg", sum(true)))
})

// apply calls a function of the library. Its first two arguments are the numbers of the run and the function.
func apply(_ *sqlite.FunctionContext, values []Value) (v Value, err error) {
	if slices.Contains(values, nil) {
		return nil, nil
	}
	r := runOf(values[0])
	defer func() { err = r.check(err) }()
	defer catch(&err)
	return functions().all[values[1].(int64)].eval(args{r, values[2:]}), nil
}

// extreme returns greatest for the sign 1 and least for -1. Unlike SQLite's max and min, they ignore NULL.
func extreme(sign int) func(*sqlite.FunctionContext, []Value) (Value, error) {
	return func(_ *sqlite.FunctionContext, values []Value) (best Value, err error) {
		defer catch(&err)
		for _, v := range values {
			if best == nil || v != nil && compareValues(v, best) == sign {
				best = v
			}
		}
		return best, nil
	}
}

func compareValues(a, b Value) int {
	switch a := a.(type) {
	case int64:
		return cmp.Compare(a, b.(int64))
	case float64:
		return cmp.Compare(a, b.(float64))
	}
	return cmp.Compare(a.(string), b.(string))
}
