package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/jackc/pgx/v5"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/test/pgtest"
)

// A mirrorTest is the master that runs the mirror, and a PostgreSQL server.
type mirrorTest struct {
	*cliNode
	api *client.Client
	pg  *pgtest.Server
}

func startPostgres(t *testing.T) *pgtest.Server {
	pg, err := pgtest.New()
	if errors.Is(err, exec.ErrNotFound) {
		t.Skip(err)
	}
	must(t, err)
	t.Cleanup(func() { must(t, pg.Close()) })
	return pg
}

func newMirrorTest(pg *pgtest.Server, n *cliNode) *mirrorTest {
	cl, err := n.Client()
	must(n.t, err)
	return &mirrorTest{n, cl, pg}
}

// sql runs statements, and returns the first value of each row of the last.
func (m *mirrorTest) sql(text string) (out []string) {
	m.t.Helper()
	conn, err := pgx.Connect(m.t.Context(), m.pg.URL()+"?search_path=tradepost,public")
	must(m.t, err)
	defer conn.Close(m.t.Context())
	results, err := conn.PgConn().Exec(m.t.Context(), text).ReadAll()
	must(m.t, err)
	for _, row := range results[len(results)-1].Rows {
		out = append(out, string(row[0]))
	}
	return out
}

func (m *mirrorTest) await(what string, ok func(api.MirrorStatus) bool) (s api.MirrorStatus) {
	m.t.Helper()
	ctx, cancel := context.WithTimeout(m.t.Context(), time.Minute)
	defer cancel()
	if err := Await(ctx, what, func() (_ bool, err error) {
		s, err = m.api.Mirror().Status(m.t.Context())
		return ok(s), err
	}); err != nil {
		m.t.Fatalf("%v: %+v", err, s)
	}
	return s
}

// sync waits until the mirror reports that it has all earlier changes.
func (m *mirrorTest) sync() api.MirrorStatus {
	m.t.Helper()
	now := time.Now()
	return m.await("the mirror", func(s api.MirrorStatus) bool { return s.SyncedAt.After(now) })
}

func (m *mirrorTest) awaitError(text string) {
	m.t.Helper()
	m.await(text, func(s api.MirrorStatus) bool { return s.State == api.MirrorFailed && strings.Contains(s.Error, text) })
}

func (m *mirrorTest) want(query, want string) {
	m.t.Helper()
	if got := strings.Join(m.sql(query), " "); got != want {
		m.t.Errorf("%s: got %q, want %q", query, got, want)
	}
}

func (m *mirrorTest) wantRefusal(want string, args ...string) {
	m.t.Helper()
	_, err := m.run(m.t.Context(), "export mirror set", adminArgs(m.Process, args...)...)
	if err == nil || !strings.Contains(err.Error(), want) {
		m.t.Errorf("export mirror set %v: got %v, want %q", args, err, want)
	}
}

func (m *mirrorTest) create(entity string, fields api.Fields) string {
	m.t.Helper()
	r, err := m.api.Records().Create(m.t.Context(), entity, fields, 0)
	must(m.t, err)
	return r.Item.ID
}

// wantEqual compares every value of the entities, by default of all tables, with what the API shows to a client.
func (m *mirrorTest) wantEqual(cl *client.Client, entities ...string) (rows int) {
	m.t.Helper()
	if m.sync(); entities == nil {
		entities = m.sql(`SELECT tablename FROM pg_tables WHERE schemaname = 'tradepost' AND tablename <> '_mirror'`)
	}
	for _, entity := range entities {
		got, want := map[string]map[string]string{}, map[string]map[string]string{}
		for _, text := range m.sql(fmt.Sprintf("SELECT json_strip_nulls(to_json(t)) FROM %q t", entity)) {
			row := columnValues(m.t, "", []byte(text))
			got[row["id"]] = row
		}
		for r, err := range cl.Records().List(m.t.Context(), entity, client.Query{Limit: 1000}) {
			must(m.t, err)
			want[r.ID] = map[string]string{"id": r.ID}
			for name, value := range r.Fields {
				maps.Copy(want[r.ID], columnValues(m.t, name, value))
			}
		}
		if rows += len(want); !maps.EqualFunc(want, got, maps.Equal) {
			m.t.Errorf("%s (-API +mirror):\n%.3000s", entity, cmp.Diff(want, got))
		}
	}
	return rows
}

// columnValues returns the values in a JSON value by their documented column names. It omits encrypted values.
func columnValues(t *testing.T, name string, text []byte) map[string]string {
	var value any
	dec, out := json.NewDecoder(bytes.NewReader(text)), map[string]string{}
	dec.UseNumber()
	must(t, dec.Decode(&value))
	parts, isObject := value.(map[string]any)
	if !isObject {
		parts, name = map[string]any{name: value}, ""
	}
	for part, v := range parts {
		if at, err := time.Parse(time.RFC3339, fmt.Sprint(v)); err == nil {
			v = at.UnixMicro()
		} else if list, ok := v.([]any); ok {
			v = fmt.Sprintf("%q", list)
		}
		switch {
		case name == "":
			out[part] = fmt.Sprint(v)
		case part == "amount":
			out[name] = fmt.Sprint(v)
		case part != "encrypted":
			out[name+"_"+part] = fmt.Sprint(v)
		}
	}
	return out
}
