package server

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/test/testport"
)

// An sqlTest is a node with an SQL endpoint, and the service account "bi". It may export accounts without their
// phone numbers, contacts, and its own leads. It may only read products.
type sqlTest struct {
	*testNode
	t                     *testing.T
	key                   string
	serviceAccount, grant string // record IDs; grant is the permission for accounts
	notices               []string
}

func withSQL(t *testing.T, s config.Settings) config.Settings {
	dir := t.TempDir()
	writeWebCert(t, dir, 1)
	s.SQL.Listen, s.SQL.Cert, s.SQL.Key = testport.Reserve(t), filepath.Join(dir, "web.crt"), filepath.Join(dir, "web.key")
	return s
}

func newSQLTest(t *testing.T, configure func(*config.Settings)) *sqlTest {
	t.Parallel()
	s := withSQL(t, newTestSettings(t, filepath.Join(t.TempDir(), "hq")))
	configure(&s)
	_, err := Init(t.Context(), InitOptions{Settings: s, Site: "hq"}, testEnv)
	must(t, err)
	n := startNode(t, s)
	eventually(t, n.app.Ready)
	return addBIAccount(t, n)
}

func addBIAccount(t *testing.T, n *testNode) *sqlTest {
	key, err := auth.NewBearer(rand.Reader)
	must(t, err)
	hash, q := auth.HashBearer(key), &sqlTest{testNode: n, t: t, key: key}
	q.grant = n.mustCreate(t, "permission", api.Fields{"role": "bi", "entity": "account", "read": "all", "export": "all", "hidden": []string{"phone"}})
	for entity, level := range map[string]string{"contact": "all", "lead": "own", "product": "none"} {
		n.mustCreate(t, "permission", api.Fields{"role": "bi", "entity": entity, "read": "all", "export": level})
	}
	q.serviceAccount = n.mustCreate(t, "service_account", api.Fields{"name": "bi", "roles": []string{"bi"}, "started": time.Now(), "until": time.Now().Add(time.Hour), "token_hash": hex.EncodeToString(hash[:])})
	return q
}

func (q *sqlTest) dial(user, key, sslMode string) (*pgx.Conn, error) {
	cfg, err := pgx.ParseConfig(fmt.Sprintf("postgres://%s:%s@%s/tradepost?sslmode=%s", user, key, q.settings.SQL.Listen, sslMode))
	must(q.t, err)
	cfg.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) { q.notices = append(q.notices, n.Message) }
	return pgx.ConnectConfig(q.t.Context(), cfg)
}

func (q *sqlTest) connect() *pgx.Conn {
	c, err := q.dial("bi", q.key, "require")
	must(q.t, err)
	q.t.Cleanup(func() { c.Close(context.Background()) })
	return c
}

func sqlState(err error) string {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		return e.Code
	}
	return fmt.Sprint(err)
}

// want checks the rows of a query, or its SQLSTATE.
func (q *sqlTest) want(c *pgx.Conn, want, text string, args ...any) {
	q.t.Helper()
	rows, _ := c.Query(q.t.Context(), text, args...) // CollectRows returns the error
	values, err := pgx.CollectRows(rows, pgx.CollectableRow.Values)
	if err == nil && fmt.Sprint(values) != want || err != nil && sqlState(err) != want {
		q.t.Errorf("%s: got %v, %v, want %s", text, values, err, want)
	}
}

func (q *sqlTest) patch(entity, id string, fields api.Fields) {
	_, err := q.api.Patch(q.t.Context(), entity, id, "", fields, 0)
	must(q.t, err)
}

func (q *sqlTest) wantAudited(want ...string) {
	q.t.Helper()
	var got []string
	for f, err := range audit.Read(q.settings.Dir+"/audit", audit.Query{Action: "sql_query", Actor: "service_account:bi"}) {
		must(q.t, err)
		for _, r := range f.Entry.Records {
			got = append(got, r.ID.String())
		}
	}
	if !slices.Equal(got, want) {
		q.t.Errorf("the audit log has the records %v, want %v", got, want)
	}
}

func TestSQL_AppliesPermissionsAndAudit(t *testing.T) {
	q := newSQLTest(t, func(*config.Settings) {})
	acme, globex := q.mustCreate(t, "account", api.Fields{"name": "Acme"}), q.mustCreate(t, "account", api.Fields{"name": "Globex"})
	contact, lead := q.mustCreate(t, "contact", api.Fields{"last_name": "Costa", "account": acme}), q.mustCreate(t, "lead", api.Fields{"last_name": "Silva"})
	for _, bad := range [][4]string{{"bi", q.key, "disable", "28000"}, {"bi", "wrong", "require", "28P01"}, {"other", q.key, "require", "28P01"}, {"admin", q.api.Token, "require", "28P01"}} {
		if _, err := q.dial(bad[0], bad[1], bad[2]); sqlState(err) != bad[3] {
			t.Errorf("connect as %s: got %v, want %s", bad[0], err, bad[3])
		}
	}
	c := q.connect()
	q.want(c, "[[account] [contact] [lead]]", "select table_name from information_schema.tables order by 1")
	q.want(c, "42703", "select phone from account")
	q.want(c, "42703", "select national_id from contact") // encrypted
	q.want(c, "42P01", "select * from product")
	q.want(c, "[]", "select id from lead union all select id from lead where id = $1", lead)
	q.want(c, "25006", "delete from account")
	q.wantAudited()
	q.want(c, "[[Costa Acme]]", "select last_name, a.name from contact c left join account a on a.id = c.account")
	q.want(c, "22P02", "select name::int from account where id = $1", globex) // the error quotes the name
	q.wantAudited(contact, acme, globex)

	// Statements that are already prepared follow later changes.
	const all, website = "select * from account limit 0", "select website from account limit 0"
	q.want(c, "[]", all)
	q.want(c, "[]", website)
	q.patch("permission", q.grant, api.Fields{"hidden": []string{"website"}})
	q.want(c, "0A000", all)
	q.want(c, "42703", website)
	q.want(c, "[[1]]", "select 1")
	q.patch("service_account", q.serviceAccount, api.Fields{"token_hash": strings.Repeat("a", 64)})
	q.want(c, "28P01", "select 1")
}

const endlessQuery = "with c as (select * from information_schema.columns) select count(*) from c a, c b, c d, c e, c f, c g, c h"

func TestSQL_Limits(t *testing.T) {
	q := newSQLTest(t, func(s *config.Settings) {
		s.SQL.MaxConnections, s.SQL.MemoryMB, s.SQL.Timeout, s.ReadQuota.ServiceAccounts = 2, 16, time.Hour, 2
	})
	c, other := q.connect(), q.connect()
	if _, err := q.dial("bi", q.key, "require"); sqlState(err) != "53300" {
		t.Errorf("a third connection: got %v", err)
	}
	q.want(other, "[]", "set statement_timeout = 20")
	q.want(other, "57014", endlessQuery)
	families, err := q.registry.Gather()
	must(t, err)
	totals := map[string]float64{}
	for _, f := range families {
		if name, ok := strings.CutPrefix(f.GetName(), "tradepost_sql_"); ok {
			for _, m := range f.Metric {
				totals[name] += m.GetGauge().GetValue() + m.GetCounter().GetValue() + float64(m.GetHistogram().GetSampleCount())
			}
		}
	}
	if got, want := fmt.Sprint(totals), "map[connections:2 errors_total:2 query_duration_seconds:1]"; got != want {
		t.Errorf("got the metrics %s, want %s", got, want)
	}

	// A Bind message with a negative length ends only its own connection.
	_, err = other.PgConn().Conn().Write([]byte("B\x00\x00\x00\x10\x00\x00\x00\x00\x00\x01\xff\xff\xff\xfe\x00\x00"))
	must(t, err)
	io.Copy(io.Discard, other.PgConn().Conn())

	result, done := c.PgConn().Exec(t.Context(), endlessQuery), make(chan error, 1)
	go func() { done <- result.Close() }()
	eventually(t, func() error { // a request that arrives before the query starts has no effect
		if must(t, c.PgConn().CancelRequest(t.Context())); len(done) == 0 {
			return errors.New("the query is still running")
		}
		return nil
	})
	if err := <-done; sqlState(err) != "57014" {
		t.Errorf("got %v, want a cancellation", err)
	}

	const wide = "select $1 from information_schema.columns a, information_schema.columns b limit $2"
	q.want(c, "53200", wide, strings.Repeat("x", 100_000), 100)
	for range 3 { // together they would exceed the limit if a result were not released
		_, err := c.Exec(t.Context(), wide, strings.Repeat("x", 100_000), 30)
		must(t, err)
	}

	for i := range 5 {
		q.mustCreate(t, "account", api.Fields{"name": fmt.Sprint("Account ", i)})
	}
	q.want(c, "[[1]]", "select 1 from account limit 1")
	q.want(c, "53400", "select string_agg(name, ',') from account")
	if _, err := c.Exec(t.Context(), "select name from account"); !strings.Contains(fmt.Sprint(err), "raise read_quota.service_accounts") {
		t.Errorf("got %v, want an error that names the setting", err)
	}
}

func TestSQL_AtOfflineBranch(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	t.Parallel()
	master, branch := newPair(t)
	q := addBIAccount(t, master)
	_, err := branch.api.Create(t.Context(), "account", api.Fields{"name": "Globex"}, waitCommitted) // the service account arrives before this outcome
	must(t, err)
	eventually(t, func() error {
		if !branch.lease.refresh().hasLease {
			return errors.New("the first lease has not arrived")
		}
		return nil
	})
	master.stop()
	branch.stop()
	q.testNode = startNode(t, withSQL(t, branch.settings))
	q.mustCreate(t, "account", api.Fields{"name": "Pending"})
	c := q.connect()
	q.want(c, "[[Acme] [Globex] [Pending]]", "select name from account order by 1")
	if len(q.notices) != 1 || !strings.Contains(q.notices[0], "offline") {
		t.Errorf("got the notices %q, want one about being offline", q.notices)
	}

	// exchange sends messages, and returns the rows and errors of the response.
	exchange := func(messages ...pgproto3.FrontendMessage) (got []string) {
		f := c.PgConn().Frontend()
		for _, m := range append(messages, &pgproto3.Sync{}) {
			f.Send(m)
		}
		must(t, f.Flush())
		for {
			m, err := f.Receive()
			must(t, err)
			switch m := m.(type) {
			case *pgproto3.DataRow:
				got = append(got, string(m.Values[0]))
			case *pgproto3.ErrorResponse:
				got = append(got, m.Code)
			case *pgproto3.ReadyForQuery:
				return got
			}
		}
	}
	// An open cursor neither blocks nor sees a write, and stops when the lease locks the node.
	q.want(c, "[]", "begin")
	fetch := &pgproto3.Execute{MaxRows: 1}
	got := exchange(&pgproto3.Parse{Query: "select name from account order by 1"}, &pgproto3.Bind{}, fetch)
	q.mustCreate(t, "account", api.Fields{"name": "Beta"})
	got = append(got, exchange(fetch)...)
	q.lease.mu.Lock()
	q.lease.timer.Age += 100 * 24 * time.Hour
	q.lease.mu.Unlock()
	q.lease.refresh()
	if got, want := append(got, exchange(fetch)...), []string{"Acme", "Globex", "55000"}; !slices.Equal(got, want) {
		t.Errorf("the cursor returned %q, want %q", got, want)
	}
}
