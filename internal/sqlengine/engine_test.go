package sqlengine

import (
	"context"
	"database/sql"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"
	"pgregory.net/rapid"
)

var postgres = flag.String("postgres", "", "rewrite the results in testdata/postgres.txt with this PostgreSQL database, whose locale must be C.UTF-8")

const testZone = "America/New_York"

var testTables = []*Table{
	{"account", []Column{{"id", Text}, {"name", Text}, {"city", Text}, {"active", Boolean}}},
	{"order", []Column{{"id", Text}, {"account", Text}, {"total", Numeric}, {"quantity", Bigint}, {"day", Date}, {"at", TimestampTZ}}},
	{"numbers", []Column{{"n", Bigint}}}, // from 0 to numberCount-1
}

const numberCount = 30_000

var testRows = map[string][]string{
	"account": {"a1,Acme,Porto,t", "a2,acme,porto,f", "a3,École,,", "a4,50%_off,Porto,t"},
	"order": {"o1,a1,0.10,3,2026-01-31,2026-02-01 02:30:00Z", "o2,a1,90071992547409.93,2,2026-03-08,2026-03-07 17:00:01.25Z", "o3,a2,-10.5,0,1969-12-31,1969-12-31 12:00:00Z",
		"o4,a2,3.00,10,2026-11-01,2026-11-01 05:30:00Z", "o5,,,,,", "o6,a3,-10.55,-1,2024-02-29,2024-02-29 12:00:00Z"},
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func compileText(text string) (*Plan, error) {
	statements, err := Parse(text)
	if err != nil {
		return nil, err
	}
	if len(statements) != 1 || statements[0].Command != Select {
		return nil, Errorf(stateSyntax, "not a query")
	}
	zone, err := LoadZone(testZone)
	if err != nil {
		return nil, err
	}
	return Compile(statements[0], testTables, nil, Env{Zone: zone, Now: time.Unix(0, 0)})
}

// fill adds only the rows that the scan's limit and keys require.
func fill(s *Scan, memory *Reservation) (err error) {
	for n := int64(0); s.Table.Name == "numbers" && n < numberCount && err == nil; n++ {
		err = s.Add(memory, func(int) Value { return n })
	}
	for _, row := range testRows[s.Table.Name] {
		cells := strings.Split(row, ",")
		if s.Full() || slices.ContainsFunc(s.Keys, func(k Key) bool { return cells[k.Column] != k.Value }) {
			continue
		}
		err = s.Add(memory, func(i int) Value {
			if cells[i] == "" {
				return nil
			}
			return parseValue(s.Table.Columns[i].Type, cells[i], nil)
		})
	}
	return err
}

// answer returns the types and rows of a query as text, or its error code.
func answer(ctx context.Context, text string) string {
	memory := &Reservation{Pool: &Pool{Limit: 16 << 20}}
	plan, err := compileText(text)
	for i := 0; err == nil && i < len(plan.Scans); i++ {
		err = fill(plan.Scans[i], memory)
	}
	var rows [][]Value
	if err == nil {
		rows, err = plan.Run(ctx, memory, memory)
	}
	if e, ok := errors.AsType[*Error](err); ok {
		return "error " + e.State + " " + e.Message
	} else if err != nil {
		return err.Error()
	}
	lines := [][]string{mapSlice(plan.Columns, func(c Column) string { return typeNames[c.Type].internal })}
	for _, row := range rows {
		cells := slices.Repeat([]string{"NULL"}, len(row))
		for i, v := range row {
			if v != nil {
				cells[i] = FormatValue(plan.Columns[i].Type, v, plan.env.Zone)
			}
		}
		lines = append(lines, cells)
	}
	return formatLines(lines)
}

func formatLines(lines [][]string) string {
	return strings.Join(mapSlice(lines, func(cells []string) string { return strings.Join(cells, " | ") }), "\n")
}

// postgresAnswer is like answer. It removes the documented differences: integer sizes and trailing zeros.
func postgresAnswer(t *testing.T, text string) string {
	conn, err := pgconn.Connect(t.Context(), *postgres)
	must(t, err)
	defer conn.Close(t.Context())
	setup := "begin; set timezone = '" + testZone + "';"
	for _, table := range testTables[:2] {
		setup += fmt.Sprintf("create table %q (%s, primary key (id));", table.Name, clause("", mapSlice(table.Columns, func(c Column) string { return c.Name + " " + c.Type.String() })))
		for _, row := range testRows[table.Name] {
			setup += strings.ReplaceAll(fmt.Sprintf("insert into %q values ('%s');", table.Name, strings.ReplaceAll(row, ",", "','")), "''", "null")
		}
	}
	must(t, conn.Exec(t.Context(), setup).Close())
	result := conn.ExecParams(t.Context(), text, nil, nil, nil, nil)
	lines := [][]string{mapSlice(result.FieldDescriptions(), func(f pgconn.FieldDescription) string {
		typ, _ := pgtype.NewMap().TypeForOID(f.DataTypeOID)
		return strings.NewReplacer("int4", "int8", "varchar", "text").Replace(typ.Name)
	})}
	for result.NextRow() {
		cells := mapSlice(result.Values(), func(b []byte) string { return string(b) })
		for i, cell := range cells {
			if result.Values()[i] == nil {
				cells[i] = "NULL"
			} else if lines[0][i] == "numeric" && strings.Contains(cell, ".") {
				cells[i] = strings.TrimSuffix(strings.TrimRight(cell, "0"), ".")
			}
		}
		lines = append(lines, cells)
	}
	if _, err := result.Close(); err != nil {
		return "error " + err.(*pgconn.PgError).Code[:2]
	}
	return formatLines(lines)
}

const goldenFile = "testdata/postgres.txt"

// goldenCases returns pairs of a query and PostgreSQL's result.
func goldenCases(t testing.TB) [][2]string {
	content, err := os.ReadFile(goldenFile)
	must(t, err)
	return mapSlice(strings.Split(strings.TrimSpace(string(content)), "\n\n"), func(block string) [2]string {
		text, want, _ := strings.Cut(strings.TrimPrefix(block, "> "), "\n")
		return [2]string{text, want}
	})
}

func wantAnswer(t *testing.T, text, want string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if got := answer(ctx, text); got != want && !(strings.HasPrefix(want, "error") && strings.HasPrefix(got, want)) {
		t.Errorf("%.200s\ngot:\n%.2000s\nwant:\n%s", text, got, want)
	}
}

func TestResultsEqualPostgreSQL(t *testing.T) {
	if *postgres != "" {
		blocks := mapSlice(goldenCases(t), func(c [2]string) string { return "> " + c[0] + "\n" + postgresAnswer(t, c[0]) + "\n" })
		must(t, os.WriteFile(goldenFile, []byte(strings.Join(blocks, "\n")), 0o644))
	}
	for _, c := range goldenCases(t) {
		wantAnswer(t, c[0], c[1])
	}
}

func TestRefusals(t *testing.T) {
	for state, texts := range map[string][]string{
		stateReadOnly: {"delete from account", "attach 'x' as x", "pragma temp_store = 1", "vacuum into 'x'", "create temp table x (a int)", "with x as (update account set id = 1) select 1"},
		StateUnsupported: {"with recursive x as (select 1 union all select * from x) select * from x", "select * from pragma_table_info('account')", "select * from pg_catalog.pg_class",
			"select distinct on (city) id from account", "select 1::real", "select interval '1 day'", "select to_char(now(), 'Mon')", "select substring('a2' from '2')", "select (select max(a.id)) from account a"},
		stateNoFunction: {"select load_extension('x')", "select apply(1, 1)", "select now() - now()"},
		stateSyntax:     {"select 1 into x", "select 'a' ~ 'b'", "select 'open", `select E'\n'`},
		stateOutOfRange: {"select 'NaN'::float8", "select 1e999", "select sum(1e308::float8) from account", "select sqrt(-1)", "select date '9999-12-31' + 1"},
		stateTooComplex: {"select " + strings.Repeat("(", 10_000), "select 1" + strings.Repeat("+1", 10_000),
			"select " + strings.Repeat("replace(", 9) + "'a'" + strings.Repeat(", 'a', 'aaaaaaaaaa')", 9)},
		stateOutOfMemory: {"select count(distinct a.n || '" + strings.Repeat("x", 5000) + "') from numbers a", "select n" + strings.Repeat(", null", 50) + " from numbers"},
	} {
		for _, text := range texts {
			wantAnswer(t, text, "error "+state)
		}
	}
}

func TestRestrict_DeniesAllButSelect(t *testing.T) {
	db := sql.OpenDB(connector{})
	defer db.Close()
	conn, err := db.Conn(t.Context())
	must(t, err)
	defer conn.Close()
	must(t, restrict(t.Context(), conn, 16<<20))
	file := filepath.Join(t.TempDir(), "x")
	for _, text := range []string{"attach '" + file + "' as x", "vacuum into '" + file + "'", "pragma temp_store = 1", "create temp table x (a)"} {
		if _, err := conn.ExecContext(t.Context(), text); err == nil || !strings.Contains(err.Error(), "authoriz") {
			t.Errorf("%s: got %v, want a denial", text, err)
		}
	}
}

// As nested loops, each query would take 900 million steps and time out.
func TestJoinsAreNotQuadratic(t *testing.T) {
	for _, from := range []string{"join numbers b on a.n = b.n", "full join numbers b using (n)", "where exists (select 1 from numbers b where b.n = a.n)",
		"left join (select n, count(*) from numbers group by 1) b on a.n = b.n"} {
		wantAnswer(t, "select count(*) from numbers a "+from, fmt.Sprint("int8\n", numberCount))
	}
}

func TestRun_StopsAfterItsFirstRow(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	if got := answer(ctx, "select 1 union all select count(*) from numbers a, numbers b, numbers c"); got != context.DeadlineExceeded.Error() {
		t.Errorf("got %s, want a timeout", got)
	}
}

func TestCompile_InfersParameterTypes(t *testing.T) {
	plan, err := compileText(`select $1, total * $2 from "order" where day > $3 and at < now() - $4::interval and $5 limit $6`)
	must(t, err)
	if got, want := mapSlice(plan.Params, func(p Param) Type { return p.Type }), []Type{Text, Numeric, Date, Text, Boolean, Bigint}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestNumericValue_SortsLikeTheNumber(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		draw := func() Value { return NumericValue(rapid.Int64().Draw(t, "n"), rapid.Uint8Max(9).Draw(t, "scale")) }
		if a, b := draw(), draw(); compareValues(a, b) != decodeNumeric(a).Cmp(decodeNumeric(b)) || encodeNumeric(decodeNumeric(a)) != a {
			t.Fatalf("%q and %q", a, b)
		}
	})
}

func FuzzQuery(f *testing.F) {
	for _, c := range goldenCases(f) {
		f.Add(c[0])
	}
	f.Fuzz(func(t *testing.T, text string) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if got := answer(ctx, text); strings.Contains(got, "sqlengine: panic") {
			t.Fatal(got)
		}
	})
}
