package server_test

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
	"github.com/tradepost-crm/tradepost/server/servertest"
	"github.com/tradepost-crm/tradepost/store"
)

// TestIdempotency checks idempotency keys in each use case, and the parsing of their HTTP header.
// TestContract in test/clustertest checks them on each kind of node.
func TestIdempotency(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		master, branch := newPair(t)
		for _, step := range []func(*testing.T, *servertest.Node){testKeyHeader, testKeyUseCases, testKeyScope, testKeySeveralEdits, testKeyEncryptedField} {
			step(t, master)
		}
		testKeyJobs(t, branch)
	})
}

func countAccounts(t *testing.T, c *client.Client, name string) int {
	t.Helper()
	page, _, err := c.Records().Page(t.Context(), "account", client.Query{Filter: fmt.Sprintf("name == %q", name)})
	must(t, err)
	return len(page.Items)
}

func testKeyHeader(t *testing.T, n *servertest.Node) {
	for _, c := range []struct {
		query    string
		values   []string
		status   int
		replayed string
	}{
		{"", []string{`"abc"`}, 201, ""},
		{"", []string{`abc`}, 201, "true"},
		{"?wait=committed", []string{`"abc"`}, 201, "true"},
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
		r.Header = http.Header{"Authorization": {"Bearer " + n.Client.Token}, api.HeaderIdempotencyKey: c.values}
		n.HTTP().ServeHTTP(w, r)
		if replayed := w.Header().Get(api.HeaderReplayed); w.Code != c.status || replayed != c.replayed {
			t.Errorf("key %q: status %d, replayed %q: %s", c.values, w.Code, replayed, w.Body)
		}
	}
	if got := countAccounts(t, n.Client, "Header"); got != 3 {
		t.Errorf("three valid keys: got %d accounts, want 3", got)
	}
}

func itemIDs(m client.MutationResult, err error) (any, error) {
	ids := []any{m.Seq}
	for _, it := range m.Items {
		ids = append(ids, it.ID)
	}
	return ids, err
}

// Without a key, each of these retries would fail or take effect again.
func testKeyUseCases(t *testing.T, n *servertest.Node) {
	ctx := t.Context()
	create := func(entity string, fields api.Fields) string {
		created, err := n.Client.Records().Create(ctx, entity, fields, 0)
		must(t, err)
		return created.Item.ID
	}
	lead := create("lead", api.Fields{"last_name": "Quist", "company": "Quist Rigging"})
	n.CallTwice(t, "convert", func(c *client.Client) (any, error) {
		return itemIDs(c.Leads().Convert(ctx, lead, api.ConvertLeadRequest{}, 0))
	})

	survivorID, duplicateID := create("account", api.Fields{"name": "Kept"}), create("account", api.Fields{"name": "Gone"})
	n.CallTwice(t, "merge", func(c *client.Client) (any, error) {
		merged, err := c.Duplicates().Merge(ctx, "account", duplicateID, survivorID, nil, 0)
		return []any{merged.Seq, string(merged.Record)}, err
	})
	n.CallTwice(t, "attach", func(c *client.Client) (any, error) {
		var stored api.UploadStatus
		err := c.Do(ctx, "POST", "/api/v1/account/"+survivorID+"/files", map[string]any{"name": "a.txt", "size": 1}, &stored)
		return stored, err
	})

	n.CallTwice(t, "schema", func(c *client.Client) (any, error) {
		var out api.SchemaChangeResult
		err := c.Do(ctx, "POST", "/api/v1/schema", json.RawMessage(`{"entities":[{"name":"machine"}]}`), &out)
		return out.Version, err
	})

	create("account", api.Fields{"name": "Undone"})
	n.CallTwice(t, "undo", func(c *client.Client) (any, error) {
		result, err := c.Records().Undo(ctx, api.UndoRequest{}, 0)
		if err != nil {
			return nil, err
		}
		return []any{result.Edits[0].Seq, result.Reverted[0].Record}, nil
	})
	if got := countAccounts(t, n.Client, "Undone"); got != 0 {
		t.Error("retrying an undo restored the account")
	}

	contact := create("contact", api.Fields{"last_name": "Erased"})
	if ids := n.CallTwice(t, "erase", func(c *client.Client) (any, error) {
		var out api.ErasureResult
		err := c.Do(ctx, "POST", "/api/v1/privacy/erase", map[string]any{"records": []string{"contact/" + contact}, "reason": "asked"}, &out)
		return out.Erasures, err
	}); ids == "[]" {
		t.Error("the erase request returned no erasure ID")
	}

	// Converting this large quote to an order takes several edits.
	quote := create("quote", api.Fields{"account": survivorID, "quote_date": "2026-11-01"})
	for i := range 15 {
		create("quote_line", api.Fields{"quote": quote, "line_number": i + 1,
			"description": strings.Repeat("net ", 1000), "quantity": "1", "unit_price": "1 EUR"})
	}
	n.CallTwice(t, "order", func(c *client.Client) (any, error) {
		return itemIDs(c.Sales().Order(ctx, quote, api.ConvertDocumentRequest{}, 0))
	})
	caller := callerWithIdempotencyKey(t, "admin", "order", "POST", "/api/v1/quote/"+quote+"/order", "", "", "{}")
	if earlier, err := n.App().Replay(ctx, caller); len(earlier) < 2 || earlier[len(earlier)-1].Result.HasMoreEdits {
		t.Errorf("replay of the order: got %d edits, %v, want a complete sequence of at least 2", len(earlier), err)
	}
}

func callerWithIdempotencyKey(t *testing.T, actor, text string, request ...string) app.Caller {
	var parts [][]byte
	for _, part := range request {
		parts = append(parts, []byte(part))
	}
	key, err := app.NewIdempotencyKey(text, parts...)
	must(t, err)
	return app.Caller{Actor: actor, Channel: app.System, IdempotencyKey: key}
}

// createAccount writes an account with the given text fields.
func createAccount(t *testing.T, n *servertest.Node, c app.Caller, more bool, fields map[string]string) (crm.Receipt, error) {
	return n.App().Write(t.Context(), c, crm.Consistency{Level: crm.Local}, func(rd *store.Reader, req *crm.Request) error {
		e := rd.Schema().Entity("account")
		op := crm.Op{Kind: crm.OpCreate, Entity: e.ID, Record: crm.NewRecordID(time.Now(), n.Env.Rand)}
		for name, text := range fields {
			op.Cells = append(op.Cells, crm.Input{Field: e.Field(name).ID, Value: crm.TextValue(text)})
		}
		slices.SortFunc(op.Cells, func(a, b crm.Input) int { return int(a.Field) - int(b.Field) })
		req.Intent, req.Ops, req.Result.HasMoreEdits = "test", []crm.Op{op}, more
		return nil
	})
}

func testKeyScope(t *testing.T, n *servertest.Node) {
	for _, actor := range []string{"one", "other"} {
		caller := callerWithIdempotencyKey(t, actor, "shared")
		receipt, err := createAccount(t, n, caller, false, map[string]string{"name": "Scoped"})
		if err != nil || receipt.Replayed {
			t.Errorf("actor %s: got %+v, %v, want a new edit", actor, receipt, err)
		}
	}
	// A refused request stores nothing, so it can be corrected.
	_, err := n.Client.WithIdempotencyKey("refused").Records().Create(t.Context(), "account", api.Fields{"description": "no name"}, 0)
	servertest.WantCode(t, err, crm.CodeRequired)
	_, err = n.Client.WithIdempotencyKey("refused").Records().Create(t.Context(), "account", api.Fields{"name": "Corrected"}, 0)
	must(t, err)
}

func testKeySeveralEdits(t *testing.T, n *servertest.Node) {
	fields := map[string]string{"name": "Part"}
	_, err := createAccount(t, n, callerWithIdempotencyKey(t, "one", "parts"), true, fields) // the first attempt ends here
	must(t, err)
	staleCaller := callerWithIdempotencyKey(t, "one", "parts")
	if earlier, err := n.App().Replay(t.Context(), staleCaller); len(earlier) != 1 || !earlier[0].Result.HasMoreEdits || err != nil {
		t.Errorf("replay after the first of two edits: got %+v, %v, want one edit with More set", earlier, err)
	}
	retry := callerWithIdempotencyKey(t, "one", "parts")
	for _, first := range []bool{true, false} {
		if receipt, err := createAccount(t, n, retry, first, fields); err != nil || receipt.Replayed != first {
			t.Errorf("retry: got %+v, %v, want Replayed %v", receipt, err, first)
		}
	}
	_, err = createAccount(t, n, staleCaller, false, fields)
	servertest.WantCode(t, err, crm.CodeKeyInUse)
	if got := countAccounts(t, n.Client, "Part"); got != 2 {
		t.Errorf("two edits: got %d accounts, want 2", got)
	}
}

// The stored fingerprint of an encrypted value cannot be computed from the key and the request.
func testKeyEncryptedField(t *testing.T, n *servertest.Node) {
	fields := map[string]string{"name": "Encrypted", "tax_id": taxID}
	servertest.Eventually(t, func() error {
		_, err := createAccount(t, n, callerWithIdempotencyKey(t, "one", "guessable", taxID), false, fields)
		return err
	})
	guess := callerWithIdempotencyKey(t, "one", "guessable", taxID).RequestKey()
	stored, err := n.API().Recall(t.Context(), guess.ID, false)
	if must(t, err); stored.Fingerprint == guess.Fingerprint || bytes.Contains(crm.AppendIdempotencyEntry(nil, stored), []byte("guessable")) {
		t.Errorf("the stored record reveals the key or has a guessable fingerprint: %+v", stored)
	}
	if receipt, err := createAccount(t, n, callerWithIdempotencyKey(t, "one", "guessable", taxID), false, fields); err != nil || !receipt.Replayed {
		t.Errorf("retry: got %+v, %v, want a replay", receipt, err)
	}
	_, err = createAccount(t, n, callerWithIdempotencyKey(t, "one", "guessable", "another"), false, fields)
	servertest.WantCode(t, err, crm.CodeKeyReused)
}

func testKeyJobs(t *testing.T, n *servertest.Node) {
	ctx := t.Context()
	upload := func(c *client.Client, content string) (api.Job, error) {
		return c.Imports().Upload(ctx, "a.csv", strings.NewReader(content))
	}
	const file = "external_id,name\nK1,Imported\n"
	const id = 1
	steps := []struct {
		key  string
		call func(*client.Client) (api.Job, error)
	}{
		{"upload", func(c *client.Client) (api.Job, error) { return upload(c, file) }},
		{"start", func(c *client.Client) (api.Job, error) {
			return c.Imports().Start(ctx, id, api.ImportSpec{Entity: "account"}, false)
		}},
		{"undo", func(c *client.Client) (api.Job, error) { return c.Jobs().Undo(ctx, id) }},
	}
	attempt := func(i int) {
		job, err := steps[i].call(n.Client.WithIdempotencyKey(steps[i].key))
		if err != nil || job.ID != id {
			t.Errorf("%s: got job %d, %v, want job %d", steps[i].key, job.ID, err, id)
		}
	}
	for i := range steps {
		attempt(i)
		attempt(i)
		servertest.Eventually(t, func() error {
			job, err := n.Client.Jobs().Await(ctx, id, time.Second)
			if err == nil && job.State.Unfinished() {
				err = fmt.Errorf("the job is %s", job.State)
			}
			return err
		})
	}
	n.Stop()
	http.DefaultClient.CloseIdleConnections()
	n = servertest.Start(t, n.Settings)
	servertest.Eventually(t, n.App().Ready)
	for i := range steps {
		attempt(i)
	}
	_, err := upload(n.Client.WithIdempotencyKey("upload"), file+"K2,Other\n")
	servertest.WantCode(t, err, crm.CodeKeyReused)
	_, err = n.Client.WithIdempotencyKey("start").Imports().Start(ctx, id, api.ImportSpec{Entity: "lead"}, false)
	servertest.WantCode(t, err, crm.CodeKeyReused)
	if list := n.Jobs().List(); len(list) != 1 || list[0].State != api.JobUndone {
		t.Errorf("got jobs %+v, want one undone job", list)
	}
	n.CallTwice(t, "mass", func(c *client.Client) (any, error) {
		job, err := c.MassUpdates().Start(ctx, api.MassUpdate{Verb: "delete", Entity: "account", Filter: `name == "Acme"`})
		return job.ID, err
	})
}

// retriedWrite drops the response to the first attempt of a write, on a reused connection.
func (p *servingPair) retriedWrite(t *testing.T) {
	target, err := url.Parse(p.branch.Client.BaseURL)
	must(t, err)
	proxy := httputil.NewSingleHostReverseProxy(target)
	for name, afterDrop := range map[string]func(*httptest.Server){
		"Retried":  func(*httptest.Server) {},
		"NodeDied": func(proxyServer *httptest.Server) { proxyServer.Listener.Close() },
	} {
		var proxyServer *httptest.Server
		var dropOnce sync.Once
		proxyServer = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == "POST" {
				dropOnce.Do(func() {
					proxy.ServeHTTP(httptest.NewRecorder(), r)
					afterDrop(proxyServer)
					panic(http.ErrAbortHandler)
				})
			}
			proxy.ServeHTTP(w, r)
		}))
		defer proxyServer.Close()
		c := &client.Client{BaseURL: proxyServer.URL, Token: p.apiKey, Failover: &client.Failover{}}
		_, err := c.Records().Create(t.Context(), "account", api.Fields{"name": name}, 0)
		if name == "NodeDied" {
			servertest.WantCode(t, err, api.CodeOutcomeUnknown) // the client must not retry on the master, although it is available
		} else {
			must(t, err)
		}
		if got := countAccounts(t, p.branch.Client, name); got != 1 {
			t.Errorf("%s: got %d accounts, want 1", name, got)
		}
	}
}
