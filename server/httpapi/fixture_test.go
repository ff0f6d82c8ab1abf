package httpapi_test

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/httpapi"
	"github.com/tradepost-crm/tradepost/server/servertest"
	"github.com/tradepost-crm/tradepost/store"
)

// The IDs of a testServer's master and of the first node that joins it.
const testNodeID, lisbonBranch crm.NodeID = 1, 2

// A testServer sends requests to a cluster with the sites hq and lisbon, whose home territory is lis. It starts with
// only a master. Besides real tokens, it accepts the name of any actor as a bearer token.
type testServer struct {
	*servertest.Node // the node that gets the requests
	server           *validatingServer
	url              string
	client           *client.Client
	token            string // of the operator ana

	tb         testing.TB
	hq         *servertest.Node
	pusher     *servertest.Pusher
	time       servertest.ManualClock // advances by a second with each edit
	auditStart int64                  // see skipAuditEntries
}

var twoSites = &servertest.Seed{Fill: func(tb testing.TB, n *servertest.Node) {
	_, err := n.Client.Territories().Add(tb.Context(), "lis", "Lisbon", 0)
	must(tb, err)
	lis, home := []string{"lis"}, api.SiteSettings{HomeTerritory: new("lis")}
	_, err = n.Client.Sites().Update(tb.Context(), "hq", api.SiteChange{Grant: lis, SiteSettings: home}, 0)
	must(tb, err)
	_, err = n.Client.Sites().Add(tb.Context(), api.NewSite{Name: "lisbon", Territories: lis, SiteSettings: home}, 0)
	must(tb, err)
	n.Create(tb, "team", api.Fields{"name": "north"})
}}

// newTestServer starts a testServer. edit, if not nil, is passed to reconfigure.
func newTestServer(tb testing.TB, edit func(*httpapi.Config), options ...servertest.Option) *testServer {
	tb.Helper()
	s := &testServer{tb: tb, token: "ana", time: servertest.ManualClock{Start: noon}}
	s.hq = twoSites.NewMaster(tb, append(options, s.configure)...)
	s.use(s.hq)
	ts := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { s.server.ServeHTTP(w, r) }))
	tb.Cleanup(func() { s.server.StopStreams(); ts.Close() })
	s.url, s.client = ts.URL, &client.Client{BaseURL: ts.URL, Token: s.token, HTTP: ts.Client()}

	if edit != nil {
		s.reconfigure(edit)
	}
	return s
}

func (s *testServer) configure(settings *config.Settings, env *config.Env) {
	settings.RateLimit = 0 // the clock hardly moves
	env.Now = s.clock
	env.QueuePollInterval = time.Hour // tests start scheduled work themselves
}

func (s *testServer) clock() time.Time        { return s.time.Now() }
func (s *testServer) advance(d time.Duration) { s.time.Advance(d) }

// use sends all further requests to n.
func (s *testServer) use(n *servertest.Node) {
	s.Node, s.server = n, &validatingServer{Server: n.HTTP(), tb: s.tb}
	n.Wrap(servertest.BeforeEdit(n.Backend(), func() error { s.advance(time.Second); return nil }))
	authenticate := s.server.Config().Authenticate
	s.server.Config().Authenticate = func(header string) (string, error) {
		if actor, ok := strings.CutPrefix(header, "Bearer "); ok && !strings.HasPrefix(actor, "tp_") {
			return actor, nil
		}
		return authenticate(header)
	}
}

// reconfigure puts a new HTTP server with an edited configuration in front of the node.
func (s *testServer) reconfigure(edit func(*httpapi.Config)) {
	s.tb.Helper()
	cfg := *s.server.Config()
	cfg.Registry = prometheus.NewRegistry()
	edit(&cfg)
	server, err := httpapi.New(cfg)
	must(s.tb, err)
	s.server = &validatingServer{Server: server, tb: s.tb}
}

func (s *testServer) restart(options ...servertest.Option) {
	s.tb.Helper()
	s.Restart(s.tb, options...)
	s.use(s.Node)
}

func (s *testServer) editStore(edit func(*store.Tx) error) {
	s.tb.Helper()
	s.EditStore(s.tb, edit)
	s.use(s.Node)
}

// useBranch starts a replica at lisbon, and sends all further requests to it.
func (s *testServer) useBranch(options ...servertest.Option) {
	s.tb.Helper()
	branch := s.hq.Join(s.tb, "lisbon", auth.RoleReplica, append(options, s.configure)...)
	branch.Sync(s.tb, s.hq)
	servertest.Eventually(s.tb, branch.Keys().CheckCanEncrypt)
	s.use(branch)
}

// goOffline continues at a disconnected branch.
func (s *testServer) goOffline() {
	s.tb.Helper()
	if s.Node == s.hq {
		s.useBranch()
	}
	s.Disconnect(s.tb)
}

// goOnline reconnects the branch, and waits until its edits are decided.
func (s *testServer) goOnline() {
	s.tb.Helper()
	s.Reconnect(s.tb)
	s.Sync(s.tb, s.hq)
}

// mustCommit commits an edit at the master, without the checks of the app.
func (s *testServer) mustCommit(req crm.Request) crm.Outcome {
	s.tb.Helper()
	s.advance(time.Second)
	receipt, err := s.hq.Backend().Commit(s.tb.Context(), req)
	must(s.tb, err)
	return *receipt.Outcome
}

// createMany creates n records in few edits. fields is a format for a record's number.
func (s *testServer) createMany(n int, entity, fields string) {
	s.tb.Helper()
	var ops []string
	for i := range n {
		ops = append(ops, fmt.Sprintf(`{"op":"create","entity":%q,"fields":`+fields+`}`, entity, i))
	}
	for batch := range slices.Chunk(ops, 250) {
		s.mustCommit(crm.Request{Actor: "system", Intent: "test", Ops: s.parseOps(strings.Join(batch, ","))})
	}
}

// parseOps parses comma-separated ops in JSON, and bases them on the current state. A create needs no record ID.
func (s *testServer) parseOps(text string) (ops []crm.Op) {
	s.tb.Helper()
	var list []crm.OpJSON
	must(s.tb, json.Unmarshal([]byte("["+text+"]"), &list))
	for i := range list {
		list[i].Record = cmp.Or(list[i].Record, s.App().NewID().String())
	}
	head, err := s.Backend().Read(s.tb.Context(), app.Local, func(rd *store.Reader) (err error) {
		ops, err = crm.ParseOps(rd.Schema(), list)
		return err
	})
	must(s.tb, err)
	for i := range ops {
		ops[i].BaseVersion = crm.Version{Timeline: uint32(head.Timeline), Rev: head.Rev}
	}
	return ops
}

// remote returns another node at lisbon, which joins on the first call.
func (s *testServer) remote() *servertest.Pusher {
	s.tb.Helper()
	if s.pusher == nil {
		s.pusher = s.hq.AddPusher(s.tb, "lisbon")
	}
	return s.pusher
}

// push sends an edit from the remote node.
func (s *testServer) push(req crm.Request) crm.Outcome {
	s.tb.Helper()
	s.advance(time.Second)
	return s.remote().Push(s.tb, req)[0]
}

// commitRemote pushes an edit of the actor far that is based on the given record version.
func (s *testServer) commitRemote(baseVersion crm.Version, op crm.Op) {
	s.tb.Helper()
	op.BaseVersion = baseVersion
	s.push(crm.Request{Actor: "far", Intent: "far", Ops: []crm.Op{op}})
}

// reject pushes ops that the master must reject, which adds them to the review queue.
func (s *testServer) reject(actor, ops string) crm.Outcome {
	s.tb.Helper()
	outcome := s.push(crm.Request{Actor: actor, Intent: "test", Ops: s.parseOps(ops)})
	if outcome.Kind != crm.Rejected {
		s.tb.Fatalf("%s: got %+v, want a rejection", ops, outcome)
	}
	return outcome
}

// flushAudit writes the buffered audit entries to disk.
func (s *testServer) flushAudit() {
	s.tb.Helper()
	must(s.tb, s.App().Env().Audit.Write(audit.Entry{Time: s.clock(), Actor: app.ClusterActor, Action: "flush"}))
}

// skipAuditEntries makes auditEntries and newEvents omit the entries so far.
func (s *testServer) skipAuditEntries() {
	s.tb.Helper()
	s.flushAudit()
	s.auditStart = s.App().Env().Audit.Head().Size
}

// auditEntries returns the matching entries, except the successful actions of the cluster itself.
func (s *testServer) auditEntries(q audit.Query) iter.Seq[*audit.NumberedEntry] {
	s.tb.Helper()
	s.flushAudit()
	return func(yield func(*audit.NumberedEntry) bool) {
		for e, err := range s.App().Env().Audit.Read(q) {
			must(s.tb, err)
			if e.Number >= s.auditStart && (e.Actor != app.ClusterActor || e.Outcome != "") && !yield(e) {
				return
			}
		}
	}
}

func (s *testServer) newEvents(list api.AuditEventList) []api.AuditEvent {
	return slices.DeleteFunc(list.Items, func(e api.AuditEvent) bool { return e.Number < s.auditStart })
}

// noon is the initial time of a testServer's clock.
var noon = time.Date(2026, 11, 21, 12, 0, 0, 0, time.UTC)

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

// constantRand is a deterministic source of random bytes.
type constantRand struct{}

func (constantRand) Read(b []byte) (int, error) {
	for i := range b {
		b[i] = 0xa5
	}
	return len(b), nil
}

// revOf returns the revision in a record version, as decimal text. seqOf returns its sequence number.
func revOf(tb testing.TB, token string) string {
	tb.Helper()
	t, err := crm.ParseVersion(token)
	must(tb, err)
	return strconv.FormatUint(uint64(t.Rev), 10)
}

func seqOf(tb testing.TB, token string) crm.Seq {
	tb.Helper()
	t, err := crm.ParseVersion(token)
	must(tb, err)
	return t.Seq
}

// mustCreate creates a record through the API.
func (s *testServer) mustCreate(tb testing.TB, entity string, fields api.Fields) client.EditResult {
	tb.Helper()
	out, err := s.client.Records().Create(tb.Context(), entity, fields, 0)
	must(tb, err)
	return out
}

var errUntyped = errors.New("the disk is on fire at /secret/path")
