package mirror

import (
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/internal/egress"
	"github.com/tradepost-crm/tradepost/store"
)

func TestParseAddress_RefusesFilesAndSockets(t *testing.T) {
	for _, text := range []string{"", "host=/tmp password=hush", "postgres://u:hush@/db", "postgres://h/db", "mysql://u:hush@h",
		"postgres://u@%2Ftmp/db", "postgres://u@a,b/db", "postgres://u@h:70000", "postgres://u@h/db%00options",
		"postgres://u:p@ss/hush@h/db", "postgres://u:p@ss#hush@h/db", "postgres://u@h?password=hush", "postgres://u@h?host=/tmp",
		"postgres://u@h?passfile=/etc/passwd", "postgres://u@h?service=a", "postgres://u@h?sslrootcert=/dev/zero"} {
		if _, err := parseAddress(text); crm.CodeOf(err) != crm.CodeInvalid || strings.Contains(err.Error(), "hush") {
			t.Errorf("%s: got %v, want a refusal without the password", text, err)
		}
	}
}

func FuzzParseAddress(f *testing.F) {
	f.Add("postgres://u:p%40ss@[::1]:5/db?sslmode=require")
	f.Fuzz(func(t *testing.T, text string) {
		if a, err := parseAddress(text); err == nil {
			if stored, _ := url.Parse(a.url); stored != nil && stored.User.String() != url.User(a.user).String() {
				t.Errorf("%q is stored as %q", text, a.url)
			}
		}
	})
}

func TestOpen_IgnoresTheEnvironmentAndRefusesPrivateNetworks(t *testing.T) {
	for _, name := range []string{"PGPORT", "PGSSLMODE", "PGSSLROOTCERT", "PGSSLKEY", "PGTARGETSESSIONATTRS"} {
		t.Setenv(name, "invalid")
	}
	_, err := open(t.Context(), api.Mirror{URL: "postgres://u@127.0.0.1/db"}, "", nil, crm.Lineage{})
	if crm.CodeOf(err) != egress.CodeRefused {
		t.Errorf("got %v, want network_refused", err)
	}
}

func TestTLS_VerifiesPublicServersByDefault(t *testing.T) {
	for host, want := range map[string]bool{"db.example.com": true, "203.0.113.7": true, "10.0.0.5?sslmode=verify-full": true,
		"10.0.0.5": false, "db.example.com?sslmode=require": false} {
		a, _ := parseAddress("postgres://u@" + host)
		var cfg pgx.ConnConfig
		if err := a.configureTLS(&cfg, ""); err != nil || (!cfg.TLSConfig.InsecureSkipVerify && cfg.Fallbacks == nil) != want {
			t.Errorf("%s: %v, want verification: %v", host, err, want)
		}
	}
}

func TestCheckpoint_AdmitsOnlyCurrentWriters(t *testing.T) {
	for name, c := range map[string]struct {
		timelines []uint64
		rev       crm.Rev
		edits     int64
		idle      time.Duration
		cursor    crm.Rev // 0: refused
	}{
		"next leader":             {[]uint64{1, 2}, 101, 3, 0, 90},
		"former leader":           {[]uint64{1, 2}, 99, 3, time.Hour, 0},
		"former settings":         {[]uint64{1, 2}, 101, 2, time.Hour, 0},
		"other cluster":           {[]uint64{7}, 500, 3, time.Hour, 0},
		"restored for a test":     {[]uint64{1, 2, 3}, 50, 3, idleInterval, 0},
		"restored":                {[]uint64{1, 2, 3}, 50, 1, time.Minute, 50},
		"restored another backup": {[]uint64{1, 4}, 20, 1, time.Minute, 20},
	} {
		cp := checkpoint{Timelines: []uint64{1, 2}, Rev: 100, Edits: 3, Cursor: store.EventPosition{Rev: 90}}
		err := cp.advance(position{c.timelines, store.EventPosition{Rev: c.rev}, c.edits, false}, c.idle)
		if (err != nil) != (c.cursor == 0) || err == nil && cp.Cursor.Rev != c.cursor {
			t.Errorf("%s: got cursor %v, %v", name, cp.Cursor, err)
		}
	}
}

func TestAppendValue(t *testing.T) {
	for _, n := range []int64{0, 1, -1, 10_000, 123456789012345678, 1<<63 - 1, -1 << 63} {
		for scale := range uint8(10) {
			v, got := crm.DecimalValue(n, scale, ""), ""
			err := pgtype.NewMap().Scan(pgtype.NumericOID, pgx.BinaryFormatCode, appendValue(nil, crm.Decimal, v)[4:], &got)
			if r, ok := v.Rat().SetString(got); err != nil || !ok || r.Cmp(v.Rat()) != 0 {
				t.Errorf("pgx reads %v as %s, %v", v, got, err)
			}
		}
	}
	var day time.Time
	err := pgtype.NewMap().Scan(pgtype.DateOID, pgx.BinaryFormatCode, appendValue(nil, crm.Date, crm.DateDays(-3e6))[4:], &day)
	if err != nil || day.Year() != 1 {
		t.Errorf("got %v, %v, want a date that PostgreSQL accepts", day, err)
	}
	if got := string(appendValue(nil, crm.Text, crm.TextValue("a\x00b\xff"))[4:]); got != "a\uFFFDb\uFFFD" {
		t.Errorf("got %q, want text that PostgreSQL accepts", got)
	}
}

func TestPlanAlter_KeepsColumnsInUse(t *testing.T) {
	want := &table{columns: []column{{sqlType: "date", key: "16 date"}}}
	want.columns[0].Name = "due"
	existing := []existingColumn{{"due", "text", 2, true}, {"theirs", "text", 3, false}}
	statements, state, err := planAlter("t", want, existing, map[string]string{"due": "16 text"})
	const sql = `UPDATE t SET "due" = NULL WHERE "due" IS NOT NULL; ALTER TABLE t RENAME "due" TO "_2_due"; ALTER TABLE t ADD "due" date`
	if err != nil || strings.Join(statements, "; ") != sql || strings.Join(state.Unused, " ") != "_2_due theirs" {
		t.Errorf("after a change of type: got %q, %+v, %v", statements, state, err)
	}
	if _, _, err := planAlter("t", want, existing, map[string]string{}); err == nil {
		t.Error("a column that the company has added was taken over")
	}
}

func TestBatch_CopiesAgainWhenEventsAreGone(t *testing.T) {
	must := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	db, err := store.Open(t.TempDir()+"/base.db", store.Options{NoSync: true, InitialMmap: 1 << 20, MaxEvents: 3})
	must(err)
	defer db.Close()
	must(db.Update(func(tx *store.Tx) error {
		for rev := range crm.Rev(10) {
			must(tx.AppendEvent(&store.Event{EventPosition: store.EventPosition{Rev: rev + 1}, Kind: store.EventDeleted}))
		}
		return nil
	}))
	must(db.View(func(tx *store.Tx) error {
		rd, err := store.NewReader(tx, nil)
		must(err)
		v, err := store.NewExportView(rd)
		for cursor, copies := range map[crm.Rev]int{6: 1, 7: 0} {
			cp := checkpoint{Rev: 10, Cursor: store.EventPosition{Rev: cursor}}
			b := batch{layout: layout{tables: []*table{{entity: catalog.Account, name: "account"}}}}
			must(b.read(v, &cp, maxBudget))
			if cp.Cursor.Rev != 10 || len(b.changes) != copies || copies > 0 && b.changes[0].last != lastID {
				t.Errorf("from %d: got cursor %v and %d copies, want %d", cursor, cp.Cursor, len(b.changes), copies)
			}
		}
		return err
	}))
}

func TestCheckpoint_RetriesFailedTables(t *testing.T) {
	var cp checkpoint
	start, cause := time.Unix(1e9, 0), &crm.Error{Message: "duplicate"}
	for _, c := range []struct{ after, pause time.Duration }{{0, 5 * time.Second}, {time.Minute, time.Minute}, {time.Hour, 5 * time.Minute}} {
		now := start.Add(c.after)
		cp.fail("lead", cause, false, now)
		if cp.retry(now.Add(c.pause-1), false); !cp.paused("lead") {
			t.Errorf("after %v: retried before %v", c.after, c.pause)
		}
		if cp.retry(now.Add(c.pause+1), false); cp.paused("lead") {
			t.Errorf("after %v: not retried after %v", c.after, c.pause)
		}
	}
	if cp.retry(start, true); cp.firstFailure() != "lead: duplicate" {
		t.Errorf("during the copy: got %q, want the failure", cp.firstFailure())
	}
	clear(cp.Copying)
	if cp.retry(start, true); cp.firstFailure() != "" {
		t.Errorf("after the copy: got %q, want no failure", cp.firstFailure())
	}
}

func TestAppendRow_MatchesPgx(t *testing.T) {
	id, at := crm.RecordID{1, 15: 2}, time.Date(1999, 12, 31, 23, 59, 58, 5e6, time.UTC)
	cases := []struct {
		value crm.Value
		oid   uint32
		want  any
	}{
		{crm.LinkValue(id), pgtype.UUIDOID, pgtype.UUID{Bytes: id, Valid: true}}, // the ID
		{crm.IntegerValue(-7), pgtype.Int8OID, int64(-7)},
		{crm.Value{}, pgtype.TextOID, nil},
		{crm.BoolValue(true), pgtype.BoolOID, true},
		{crm.InstantValue(at), pgtype.TimestamptzOID, at},
		{crm.LinkValue(crm.RecordID{9}), pgtype.UUIDOID, pgtype.UUID{Bytes: [16]byte{9}, Valid: true}},
		{crm.ChoicesValue("a", "bc"), pgtype.TextArrayOID, []string{"a", "bc"}},
	}
	rec, tab := &crm.Record{ID: id}, table{columns: make([]column, len(cases))}
	for i, c := range cases {
		f := &crm.Field{ID: crm.FirstField + crm.FieldID(i), Kind: c.value.Kind()}
		tab.columns[i].Field, tab.columns[i].Kind = f, f.Kind
		if !c.value.IsNull() {
			rec.SetCell(crm.Cell{Field: f.ID, Value: c.value})
		}
	}
	r := row(tab.appendRow(nil, rec))
	if r.id() != id {
		t.Errorf("got ID %v, want %v", r.id(), id)
	}
	for i, c := range cases {
		want, err := pgtype.NewMap().Encode(c.oid, pgx.BinaryFormatCode, c.want, nil)
		if got := r.values()[i]; err != nil || string(got) != string(want) || (got == nil) != (c.want == nil) {
			t.Errorf("%v: got %x, want %x, %v", c.want, got, want, err)
		}
	}
}

func TestShorten_KeepsLongNamesDistinct(t *testing.T) {
	name := strings.Repeat("x", 63)
	if a, b := shorten(name+"a"), shorten(name+"b"); a == b || len(a) != 63 || shorten(name) != name {
		t.Errorf("got %q, %q and %q", a, b, shorten(name))
	}
}
