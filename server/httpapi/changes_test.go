package httpapi_test

import (
	"bufio"
	"context"
	"errors"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/httpapi"
)

// A changeStream is one open stream of changes.
type changeStream struct {
	t      *testing.T
	lines  *bufio.Scanner
	lastID string // id of the last event that had one
}

func (s *testServer) listen(t *testing.T, path, lastID string) *changeStream {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), "GET", s.url+path, nil)
	must(t, err)
	r.Header.Set("Authorization", "Bearer "+s.token)
	if lastID != "" {
		r.Header.Set("Last-Event-ID", lastID)
	}
	resp, err := s.client.HTTP.Do(r)
	must(t, err)
	t.Cleanup(func() { resp.Body.Close() })
	if got := resp.Header.Get("Content-Type"); resp.StatusCode != 200 || got != "text/event-stream" {
		t.Fatalf("got %d %s, want 200 text/event-stream", resp.StatusCode, got)
	}
	return &changeStream{t: t, lines: bufio.NewScanner(resp.Body)}
}

// next returns the next event as "name data", or "" at the end.
// It skips heartbeats, and changes of node records, in which a master may publish its audit head at any time.
func (stream *changeStream) next() string {
	stream.t.Helper()
	name := ""
	for stream.lines.Scan() {
		key, value, _ := strings.Cut(stream.lines.Text(), ": ")
		switch key {
		case "event":
			name = value
		case "id":
			stream.lastID = value
		case "data":
			if name != "heartbeat" && !strings.HasPrefix(value, `{"entity":"node",`) {
				return name + " " + value
			}
		}
	}
	return ""
}

func (stream *changeStream) want(event string) {
	stream.t.Helper()
	if got := stream.next(); got != event {
		stream.t.Fatalf("event %q, want %q", got, event)
	}
}

func TestChanges(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	allChanges := s.listen(t, "/api/v1/changes", "")
	allChanges.want("ready {}")
	userChanges := s.listen(t, "/api/v1/changes?entity=user", "")
	userChanges.want("ready {}")
	if _, err := api.ParseSessionToken(allChanges.lastID); err != nil {
		t.Errorf("event ID is not a session token: %v", err)
	}
	resumed := s.listen(t, "/api/v1/changes", allChanges.lastID)
	resumed.want("ready {}")

	created := s.mustCreate(t, "account", api.Fields{"name": "Acme"})
	change := `change {"entity":"account","id":"` + created.Item.ID + `","rev":` + revOf(t, created.Item.ETag)
	allChanges.want(change + `}`)
	resumed.want(change + `}`)
	user := s.mustCreate(t, "user", api.Fields{"name": "Ana", "email": "ana@example.com"})
	userChanges.want(`change {"entity":"user","id":"` + user.Item.ID + `","rev":` + revOf(t, user.Item.ETag) + `}`)

	s.listen(t, "/api/v1/changes", allChanges.lastID).want(change + `}`) // missed changes are replayed
	staleStream := s.listen(t, "/api/v1/changes", "1.1.1.1")             // of another timeline
	staleStream.want(`reload {"reason":"changes were missed while the stream was disconnected"}`)
	staleStream.want("")

	s.goOffline()
	pendingChanges := s.listen(t, "/api/v1/changes?entity=account", "")
	pendingChanges.want("ready {}")
	_, err := s.client.Records().Patch(t.Context(), "account", created.Item.ID, "", api.Fields{"name": "Apex"}, 0)
	must(t, err)
	pendingChanges.want(`change {"entity":"account","id":"` + created.Item.ID + `"}`)
	s.run(t, scenario{name: "unknown entity", method: "GET", path: "/api/v1/changes?entity=zebra", status: 404, code: "unknown_entity"})
}

func TestChanges_ChecksAccessOncePerBatch(t *testing.T) {
	t.Parallel()
	var checks atomic.Int64
	var revoked atomic.Bool
	s := newTestServer(t, func(c *httpapi.Config) {
		c.Authenticate = func(header string) (string, error) {
			if checks.Add(1); header == "Bearer listener" && revoked.Load() {
				return "", errors.New("revoked")
			}
			return "ana", nil
		}
	})
	s.token = "listener"
	stream := s.listen(t, "/api/v1/changes?entity=account", "")
	stream.want("ready {}")
	createAccounts := func(n int) {
		op := map[string]any{"op": "create", "entity": "account", "fields": api.Fields{"name": "Acme"}}
		body := map[string]any{"ops": slices.Repeat([]any{op}, n)}
		must(t, s.client.Do(t.Context(), "POST", "/api/v1/mutations", body, new(any)))
	}
	const changes = 100
	createAccounts(changes)
	for range changes {
		if got := stream.next(); !strings.HasPrefix(got, "change ") {
			t.Fatalf("event %q, want a change", got)
		}
	}
	if n := checks.Load(); n > changes/3 {
		t.Errorf("credentials were checked %d times for %d changes", n, changes)
	}
	revoked.Store(true)
	createAccounts(1)
	if got := stream.next(); !strings.HasPrefix(got, "ended ") {
		t.Errorf("event %q after the revocation, want the end of the stream", got)
	}
	stream.want("")
}

// A client that is too slow gets a reload event instead of a stream with gaps.
func TestChanges_Overflow(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	subscriptions := s.watchSubscriptions()
	stream := s.listen(t, "/api/v1/changes", "")
	stream.want("ready {}")
	drop := <-subscriptions
	drop()
	stream.want(`reload {"reason":"the client could not keep up with the changes"}`)
	stream.want("")
}

func TestChanges_Heartbeat(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, func(c *httpapi.Config) { c.HeartbeatInterval = time.Millisecond })
	stream := s.listen(t, "/api/v1/changes", "")
	stream.want("ready {}")
	for heartbeats := 0; heartbeats < 2; {
		if !stream.lines.Scan() {
			t.Fatalf("the stream ended after %d heartbeats", heartbeats)
		}
		if stream.lines.Text() == "event: heartbeat" {
			heartbeats++
		}
	}
}

func TestClient_Changes(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, func(c *httpapi.Config) { c.HeartbeatInterval = 100 * time.Microsecond })
	subscriptions := s.watchSubscriptions()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var created client.EditResult
	started := make(chan struct{})
	go func() {
		defer close(started)
		<-subscriptions
		created = s.mustCreate(t, "account", api.Fields{"name": "Acme"})
	}()
	for ev, err := range s.client.Records().Watch(ctx, "account", "user") {
		must(t, err)
		<-started
		if ev.Entity != "account" || ev.ID != created.Item.ID || ev.Rev == 0 {
			t.Errorf("got event %+v, want one for the new account", ev)
		}
		cancel()
	}
	for _, err := range s.client.Records().Watch(t.Context(), "zebra") {
		if crm.CodeOf(err) != crm.CodeUnknownEntity {
			t.Errorf("unknown entity: got %v, want unknown_entity", err)
		}
	}
}

// On cancellation, Run ends open streams, finishes requests and returns.
func TestRun(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	subscriptions := s.watchSubscriptions()
	ctx, cancel := context.WithCancel(t.Context())
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	done := make(chan error, 1)
	go func() { done <- s.server.Run(ctx, ln) }()
	conn := &client.Client{BaseURL: "http://" + ln.Addr().String(), Token: s.token}
	must(t, conn.Diagnostics().Ready(t.Context()))
	got := make(chan error, 1)
	streamOpen := make(chan struct{})
	go func() {
		for ev, err := range conn.Records().Watch(t.Context()) {
			if err != nil {
				got <- err
				return
			}
			if ev.Entity == "account" {
				close(streamOpen)
			}
		}
	}()
	<-subscriptions
	s.mustCreate(t, "account", api.Fields{"name": "Acme"})
	<-streamOpen
	cancel()
	must(t, <-done)
	if err := <-got; crm.CodeOf(err) != crm.CodeUnavailable {
		t.Errorf("the stream ended with %v", err)
	}
	if err := conn.Diagnostics().Ready(t.Context()); crm.CodeOf(err) != crm.CodeUnavailable {
		t.Errorf("after shutdown: got %v, want unavailable", err)
	}
	if err := s.server.Run(t.Context(), closedListener{ln}); err == nil || errors.Is(err, context.Canceled) {
		t.Errorf("Run with a closed listener: got %v, want an accept error", err)
	}
}

// A closedListener is a listener whose Accept always fails.
type closedListener struct{ net.Listener }

func (closedListener) Accept() (net.Conn, error) { return nil, net.ErrClosed }

// A watchedNode reports each subscription of an HTTP request, as a function that drops it.
type watchedNode struct {
	app.Node
	subscriptions chan func()
}

func (n watchedNode) Subscribe(ctx context.Context) <-chan crm.Change {
	if ctx.Value(http.ServerContextKey) == nil {
		return n.Node.Subscribe(ctx)
	}
	ctx, drop := context.WithCancel(ctx)
	changes := n.Node.Subscribe(ctx)
	n.subscriptions <- drop
	return changes
}

func (s *testServer) watchSubscriptions() <-chan func() {
	n := watchedNode{s.Backend(), make(chan func(), 8)}
	s.Wrap(n)
	return n.subscriptions
}
