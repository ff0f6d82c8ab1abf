package server

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// TestIdempotency covers the use cases and the header. TestContract in test/clustertest covers
// the kinds of node.
func TestIdempotency(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		master, branch := newPair(t)
		for _, step := range []func(*testing.T, *running){keyHeader, keyUseCases, keyScope, keySeveralEdits, keyEncryptedField} {
			step(t, master)
		}
		keyJobs(t, branch)
	})
}

func countAccounts(t *testing.T, c *client.Client, name string) int {
	t.Helper()
	page, _, err := c.Page(t.Context(), "account", client.Query{Filter: fmt.Sprintf("name == %q", name)})
	must(t, err)
	return len(page.Items)
}

func keyHeader(t *testing.T, n *running) {
	for _, c := range []struct {
		query    string
		values   []string
		status   int
		replayed string
	}{
		{"", []string{`"abc"`}, 201, ""},
		{"", []string{`abc`}, 201, "true"},
		{"?wait=decided", []string{`"abc"`}, 201, "true"},
		{"", []string{`"a \"b\\, c"`}, 201, ""},
		{"", []string{strings.Repeat("k", 255)}, 201, ""},
		{"", []string{strings.Repeat("k", 256)}, 400, ""},
		{"", []string{``}, 400, ""},
		{"", []string{`""`}, 400, ""},
		{"", []string{`"abc`}, 400, ""},
		{"", []string{`"a\bc"`}, 400, ""},
		{"", []string{`"schlüssel"`}, 400, ""},
		{"", []string{`a, b`}, 400, ""},
		{"", []string{`a`, `b`}, 400, ""},
	} {
		w, r := httptest.NewRecorder(), httptest.NewRequest("POST", "/api/v1/account"+c.query, strings.NewReader(`{"name":"Header"}`))
		r.Header = http.Header{"Authorization": {"Bearer " + n.api.Token}, api.HeaderIdempotencyKey: c.values}
		n.http.ServeHTTP(w, r)
		if replayed := w.Header().Get(api.HeaderReplayed); w.Code != c.status || replayed != c.replayed {
			t.Errorf("key %q: status %d, replayed %q: %s", c.values, w.Code, replayed, w.Body)
		}
	}
	if got := countAccounts(t, n.api, "Header"); got != 3 {
		t.Errorf("three valid keys made %d accounts", got)
	}
}

// twice makes a call and retries it with the same key, and returns what both attempts say.
func twice(t *testing.T, n *running, key string, call func(*client.Client) (any, error)) string {
	t.Helper()
	var said [2]string
	for i := range said {
		v, err := call(n.api.WithIdempotencyKey(key))
		if err != nil {
			t.Fatalf("%s, attempt %d: %v", key, i+1, err)
		}
		said[i] = fmt.Sprint(v)
	}
	if said[0] != said[1] {
		t.Errorf("%s: first %s, then %s", key, said[0], said[1])
	}
	return said[0]
}

func itemIDs(m client.Mutated, err error) (any, error) {
	ids := []any{m.Seq}
	for _, it := range m.Items {
		ids = append(ids, it.ID)
	}
	return ids, err
}

// Without a key, each of these retries would fail or take effect again.
func keyUseCases(t *testing.T, n *running) {
	ctx := t.Context()
	create := func(entity string, fields api.Fields) string {
		made, err := n.api.Create(ctx, entity, fields, 0)
		must(t, err)
		return made.Item.ID
	}
	lead := create("lead", api.Fields{"last_name": "Quist", "company": "Quist Rigging"})
	twice(t, n, "convert", func(c *client.Client) (any, error) { return itemIDs(c.Convert(ctx, lead, api.ConversionText{}, 0)) })

	kept, gone := create("account", api.Fields{"name": "Kept"}), create("account", api.Fields{"name": "Gone"})
	twice(t, n, "merge", func(c *client.Client) (any, error) {
		merged, err := c.Merge(ctx, "account", gone, kept, nil, 0)
		return []any{merged.Seq, string(merged.Record)}, err
	})
	twice(t, n, "attach", func(c *client.Client) (any, error) {
		var stored api.Stored
		err := c.Do(ctx, "POST", "/api/v1/account/"+kept+"/files", map[string]any{"name": "a.txt", "size": 1}, &stored)
		return stored, err
	})

	twice(t, n, "schema", func(c *client.Client) (any, error) {
		var out api.Designed
		err := c.Do(ctx, "POST", "/api/v1/schema", json.RawMessage(`{"entities":[{"name":"machine"}]}`), &out)
		return out.Version, err
	})

	create("account", api.Fields{"name": "Undone"})
	twice(t, n, "undo", func(c *client.Client) (any, error) {
		done, err := c.Undo(ctx, api.UndoText{}, 0)
		if err != nil {
			return nil, err
		}
		return []any{done.Edits[0].Seq, done.Back[0].Record}, nil
	})
	if got := countAccounts(t, n.api, "Undone"); got != 0 {
		t.Error("the retry of an undo undid the undo")
	}

	contact := create("contact", api.Fields{"last_name": "Erased"})
	if ids := twice(t, n, "erase", func(c *client.Client) (any, error) {
		var out api.Forgotten
		err := c.Do(ctx, "POST", "/api/v1/person/erase", map[string]any{"of": []string{"contact/" + contact}, "reason": "asked"}, &out)
		return out.Erasures, err
	}); ids == "[]" {
		t.Error("an erasure has no id")
	}

	// This order takes several edits.
	quote := create("quote", api.Fields{"account": kept, "quote_date": "2026-11-01"})
	for i := range 15 {
		create("quote_line", api.Fields{"quote": quote, "line_number": i + 1, "description": strings.Repeat("net ", 1000), "quantity": "1", "unit_price": "1 EUR"})
	}
	twice(t, n, "order", func(c *client.Client) (any, error) { return itemIDs(c.Order(ctx, quote, api.FollowUpText{}, 0)) })
	if earlier, err := n.app.Replay(ctx, keyedCaller(t, "admin", "order", "POST", "/api/v1/quote/"+quote+"/order", "", "", "{}")); len(earlier) < 2 || earlier[len(earlier)-1].Result.More {
		t.Errorf("the order was made by %d edits: %v", len(earlier), err)
	}
}

func keyedCaller(t *testing.T, actor, text string, request ...string) app.Caller {
	var parts [][]byte
	for _, part := range request {
		parts = append(parts, []byte(part))
	}
	key, err := app.NewIdempotencyKey(text, parts...)
	must(t, err)
	return app.Caller{Actor: actor, Channel: app.System, Key: key}
}

// createAccount writes an account with the given text fields.
func createAccount(t *testing.T, n *running, c app.Caller, more bool, fields map[string]string) (crm.Receipt, error) {
	return n.app.Write(t.Context(), c, crm.Demand{Level: crm.Local}, func(rd *store.Reader, req *crm.Request) error {
		e := rd.Schema().Entity("account")
		op := crm.Op{Kind: crm.OpCreate, Entity: e.ID, Record: crm.NewRecordID(time.Now(), n.env.Rand)}
		for name, text := range fields {
			op.Cells = append(op.Cells, crm.Input{Field: e.Field(name).ID, Value: crm.TextValue(text)})
		}
		slices.SortFunc(op.Cells, func(a, b crm.Input) int { return int(a.Field) - int(b.Field) })
		req.Intent, req.Ops, req.Result.More = "test", []crm.Op{op}, more
		return nil
	})
}

func keyScope(t *testing.T, n *running) {
	for _, actor := range []string{"one", "other"} {
		if receipt, err := createAccount(t, n, keyedCaller(t, actor, "shared"), false, map[string]string{"name": "Scoped"}); err != nil || receipt.Replayed {
			t.Errorf("%s: %+v, %v", actor, receipt, err)
		}
	}
	// A refused request stores nothing, so it can be corrected.
	_, err := n.api.WithIdempotencyKey("refused").Create(t.Context(), "account", api.Fields{"description": "no name"}, 0)
	endsWith(t, err, crm.CodeRequired)
	_, err = n.api.WithIdempotencyKey("refused").Create(t.Context(), "account", api.Fields{"name": "Corrected"}, 0)
	must(t, err)
}

func keySeveralEdits(t *testing.T, n *running) {
	fields := map[string]string{"name": "Part"}
	_, err := createAccount(t, n, keyedCaller(t, "one", "parts"), true, fields) // the first attempt ends here
	must(t, err)
	overtaken := keyedCaller(t, "one", "parts")
	if earlier, err := n.app.Replay(t.Context(), overtaken); len(earlier) != 1 || !earlier[0].Result.More || err != nil {
		t.Errorf("after one of two edits: %+v, %v", earlier, err)
	}
	retry := keyedCaller(t, "one", "parts")
	for _, first := range []bool{true, false} {
		if receipt, err := createAccount(t, n, retry, first, fields); err != nil || receipt.Replayed != first {
			t.Errorf("first is %v: %+v, %v", first, receipt, err)
		}
	}
	_, err = createAccount(t, n, overtaken, false, fields)
	endsWith(t, err, crm.CodeKeyInUse)
	if got := countAccounts(t, n.api, "Part"); got != 2 {
		t.Errorf("two edits made %d accounts", got)
	}
}

// The stored fingerprint of an encrypted value cannot be computed from the key and the request.
func keyEncryptedField(t *testing.T, n *running) {
	fields := map[string]string{"name": "Encrypted", "tax_id": taxID}
	eventually(t, func() error {
		_, err := createAccount(t, n, keyedCaller(t, "one", "guessable", taxID), false, fields)
		return err
	})
	guess := keyedCaller(t, "one", "guessable", taxID).RequestKey()
	stored, err := n.API().Recall(t.Context(), guess.ID, false)
	if must(t, err); stored.Fingerprint == guess.Fingerprint || bytes.Contains(crm.AppendKeyRecord(nil, stored), []byte("guessable")) {
		t.Errorf("stored: %+v", stored)
	}
	if receipt, err := createAccount(t, n, keyedCaller(t, "one", "guessable", taxID), false, fields); err != nil || !receipt.Replayed {
		t.Errorf("retry: %+v, %v", receipt, err)
	}
	_, err = createAccount(t, n, keyedCaller(t, "one", "guessable", "another"), false, fields)
	endsWith(t, err, crm.CodeKeyReused)
}

func keyJobs(t *testing.T, n *running) {
	ctx := t.Context()
	upload := func(c *client.Client, content string) (api.Job, error) {
		return c.Upload(ctx, "a.csv", strings.NewReader(content))
	}
	const file = "external_id,name\nK1,Imported\n"
	const id = 1
	steps := []struct {
		key  string
		call func(*client.Client) (api.Job, error)
	}{
		{"upload", func(c *client.Client) (api.Job, error) { return upload(c, file) }},
		{"start", func(c *client.Client) (api.Job, error) {
			return c.Import(ctx, id, api.ImportSpec{Entity: "account"}, false)
		}},
		{"undo", func(c *client.Client) (api.Job, error) { return c.TurnJob(ctx, id, "undo") }},
	}
	attempt := func(i int) {
		job, err := steps[i].call(n.api.WithIdempotencyKey(steps[i].key))
		if err != nil || job.ID != id {
			t.Errorf("%s: job %d, %v", steps[i].key, job.ID, err)
		}
	}
	for i := range steps {
		attempt(i)
		attempt(i)
		eventually(t, func() error {
			job, err := n.api.Job(ctx, id, time.Second)
			if err == nil && job.State.Unfinished() {
				err = fmt.Errorf("the job is %s", job.State)
			}
			return err
		})
	}
	n.stop()
	http.DefaultClient.CloseIdleConnections()
	n = run(t, n.set)
	eventually(t, n.app.Ready)
	for i := range steps {
		attempt(i)
	}
	_, err := upload(n.api.WithIdempotencyKey("upload"), file+"K2,Other\n")
	endsWith(t, err, crm.CodeKeyReused)
	_, err = n.api.WithIdempotencyKey("start").Import(ctx, id, api.ImportSpec{Entity: "lead"}, false)
	endsWith(t, err, crm.CodeKeyReused)
	if list := n.jobs.List(); len(list) != 1 || list[0].State != api.JobUndone {
		t.Errorf("jobs: %+v", list)
	}
	twice(t, n, "mass", func(c *client.Client) (any, error) {
		job, err := c.StartMassUpdate(ctx, api.MassUpdate{Verb: "delete", Entity: "account", Filter: `name == "Acme"`})
		return job.ID, err
	})
}

// retriedWrite loses the response to the first attempt of a write, on a connection that was used before.
func (p *servingPair) retriedWrite(t *testing.T) {
	to, err := url.Parse(p.branch.api.BaseURL)
	must(t, err)
	proxy := httputil.NewSingleHostReverseProxy(to)
	for name, after := range map[string]func(*httptest.Server){
		"Retried":  func(*httptest.Server) {},
		"NodeDied": func(line *httptest.Server) { line.Listener.Close() },
	} {
		var line *httptest.Server
		var lose sync.Once
		line = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == "POST" {
				lose.Do(func() {
					proxy.ServeHTTP(httptest.NewRecorder(), r)
					after(line)
					panic(http.ErrAbortHandler)
				})
			}
			proxy.ServeHTTP(w, r)
		}))
		defer line.Close()
		c := &client.Client{BaseURL: line.URL, Token: p.connector, Failover: &client.Failover{}}
		_, err := c.Create(t.Context(), "account", api.Fields{"name": name}, 0)
		if name == "NodeDied" {
			endsWith(t, err, api.CodeOutcomeUnknown) // and not at the master, which serves
		} else {
			must(t, err)
		}
		if got := countAccounts(t, p.branch.api, name); got != 1 {
			t.Errorf("%s is there %d times", name, got)
		}
	}
}
