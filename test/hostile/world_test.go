package hostile

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/wan"
	"github.com/tradepost-crm/tradepost/internal/audit/anomaly"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/demo"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/test/smtpsink"
)

// The attacker's site, the other branch's, and the masters'. Each branch has a territory with its name.
const (
	ownSite     = "lisbon"
	foreignSite = "tokyo"
	headOffice  = "head-office"
)

// A world is a cluster in virtual time, with one master and two branches, and the oracle's copy of the
// master's records.
type world struct {
	t              *testing.T
	ctx            context.Context
	cluster        *demo.Cluster
	master, branch *demo.Member
	node           crm.NodeID // the attacker's branch
	desk           *demo.Workstation
	mail           *smtpsink.Sink
	clockOffset    atomic.Int64

	schema  *crm.Schema
	rev     crm.Rev
	held    []crm.TerritoryID
	records map[key]*crm.Record
	keys    map[crm.EntityID][]key // in the order of first appearance

	reserved   map[key]bool          // records that the test needs intact, so the generator does not pick them
	handedOver map[key]bool          // records that the attacker was allowed to put into other territories
	roots      map[crm.RecordID]bool // the accounts and leads that other territories had before the attack
	users      map[string]key        // by the local part of the address
	expired    key                   // the record that head office's retention rule must erase
	schedule   key                   // a report schedule of head office
	accomplice string                // the token of a salesperson of the attacker's site, at the master

	*findings
}

type key struct {
	entity crm.EntityID
	id     crm.RecordID
}

func keyOf(r *crm.Record) key { return key{r.Entity, r.ID} }

// inWorld calls fn with a new world that holds the fixture.
func inWorld(t *testing.T, seed uint64, fn func(*world)) {
	sink := smtpsink.New(t, nil, false, nil) // outside the bubble, whose clock a real listener would stop
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, ctx: t.Context(), mail: sink, records: map[key]*crm.Record{}, keys: map[crm.EntityID][]key{}, reserved: map[key]bool{},
			handedOver: map[key]bool{}, roots: map[crm.RecordID]bool{}, users: map[string]key{}, findings: newFindings()}
		w.start(seed)
		defer func() {
			w.desk.Close()
			w.must(w.cluster.Close())
		}()
		w.populate(seed)
		fn(w)
	})
}

func (w *world) start(seed uint64) {
	cities := []string{"hq-one", "hq-two", "hq-three", ownSite, foreignSite}
	table := "from,to,rtt_ms\n"
	for i, a := range cities {
		for _, b := range cities[:i] {
			rtt := ",1\n"
			if i >= 3 {
				rtt = ",2\n"
			}
			table += a + "," + b + rtt
		}
	}
	matrix, err := wan.ParseMatrix(strings.NewReader(table), "hostile")
	w.must(err)
	w.cluster, err = demo.New(w.ctx, demo.Options{Masters: 1, Cities: cities[3:], Matrix: matrix, Virtual: true, Dir: w.t.TempDir(), Seed: seed,
		Configure: func(s *config.Settings) {
			s.RateLimit, s.ReadQuota = 0, anomaly.Policy{} // a throttled request would test nothing
			s.URL, s.EgressAllow = "http://crm.localhost", []string{"127.0.0.0/8"}
		}}, config.Env{Logger: slog.New(slog.DiscardHandler), Now: w.now})
	w.must(err)
	w.master, w.branch = w.cluster.Masters()[0], w.cluster.Branches()[0]
	w.desk = w.cluster.NewWorkstation(w.branch)
	n, err := w.branch.Node()
	w.must(err)
	w.node = n.Identity().Node
	mailServer := api.MailServer{Server: w.mail.Addr, From: "crm@example.com", Branches: true}
	_, err = w.operator(w.master).Company().SetMailServer(w.ctx, api.MailServerInput{MailServer: mailServer})
	w.must(err)
	w.must(w.cluster.Branches()[1].Stop()) // only its node record matters
	time.Sleep(11 * time.Second)           // virtual time, in which the master creates its keys and makes its first retention pass
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) now() time.Time { return time.Now().Add(time.Duration(w.clockOffset.Load())) }

func (w *world) masterAPI() app.Node {
	node, err := w.master.API()
	w.must(err)
	return node
}

// operator returns a client with the node's admin token.
func (w *world) operator(m *demo.Member) *client.Client {
	c, err := w.desk.Client(m)
	w.must(err)
	return c
}

// request sends an HTTP request with a token to the client's node. body is nil or is sent as JSON.
func (w *world) request(c *client.Client, token, method, path string, body any) (status int, response []byte) {
	w.t.Helper()
	var content io.Reader
	if body != nil {
		b, err := json.Marshal(body)
		w.must(err)
		content = bytes.NewReader(b)
	}
	req, err := http.NewRequestWithContext(w.ctx, method, c.BaseURL+"/api/v1/"+path, content)
	w.must(err)
	req.Header.Set("Authorization", "Bearer "+token)
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set(api.HeaderReason, "test")
	resp, err := c.HTTP.Do(req)
	w.must(err)
	defer resp.Body.Close()
	response, err = io.ReadAll(resp.Body)
	w.must(err)
	return resp.StatusCode, response
}

// token returns a new token of a user or a contact at the node.
func (w *world) token(m *demo.Member, k key) string {
	w.t.Helper()
	c := w.operator(m)
	status, body := w.request(c, c.Token, http.MethodPost, w.schema.EntityByID(k.entity).Name+"/"+k.id.String()+"/token", nil)
	var out api.UserToken
	if json.Unmarshal(body, &out) != nil || out.Token == "" {
		w.t.Fatalf("create a token at %s: %d %s", m.Name, status, body)
	}
	return out.Token
}

// refresh updates the copy of the master's records, and returns the changes. Unless full is set, it relies on
// the records' revisions to find them.
func (w *world) refresh(full bool) (changes []change) {
	seen := map[key]bool{}
	f, err := w.masterAPI().Read(w.ctx, crm.Consistency{Level: crm.Leader}, func(rd *store.Reader) error {
		w.schema = rd.Schema()
		for r, err := range rd.Recent(false, nil) {
			if err != nil || !full && r.Stamp.Rev <= w.rev {
				return err
			}
			seen[keyOf(r)] = true
			changes = append(changes, change{entity: w.schema.EntityByID(r.Entity), before: w.records[keyOf(r)], after: r})
		}
		return nil
	})
	w.must(err)
	w.rev = f.Rev
	slices.Reverse(changes)
	for _, c := range changes {
		if c.before == nil {
			w.keys[c.entity.ID] = append(w.keys[c.entity.ID], keyOf(c.after))
		}
		w.records[keyOf(c.after)] = c.after
	}
	if full {
		for k, r := range w.records {
			if !seen[k] && !r.Deleted {
				changes = append(changes, change{entity: w.schema.EntityByID(k.entity), before: r})
			}
		}
	}
	return changes
}

// value returns the named field of r, or Null if r is nil or has no such field.
func (w *world) value(r *crm.Record, name string) crm.Value {
	if r == nil || w.schema.EntityByID(r.Entity).Field(name) == nil {
		return crm.Value{}
	}
	return r.Value(w.schema.EntityByID(r.Entity).Field(name).ID)
}

func (w *world) holds(r *crm.Record) bool { return slices.Contains(w.held, r.Territory) }

func (w *world) isOwnSite(r *crm.Record) bool {
	return strings.EqualFold(w.value(r, "site").Str(), ownSite)
}

// isOwnUser reports whether the user is at the attacker's site and is not an administrator.
func (w *world) isOwnUser(r *crm.Record) bool {
	return w.isOwnSite(r) && !slices.Contains(w.value(r, "roles").Set(), "admin")
}

// isImportedStaff reports whether the attacker's node created the user, who has no role and no site and so cannot
// sign in. An import creates such users as owners of records.
func (w *world) isImportedStaff(r *crm.Record) bool {
	return r.Cell(crm.FieldCreatedAt).Stamp.Node == w.node && w.value(r, "roles").IsNull() && w.value(r, "site").IsNull()
}

// isOwnCredential reports whether the credential is that of an own user or of a contact that the site holds.
func (w *world) isOwnCredential(r *crm.Record) bool {
	id, _ := crm.ParseRecordID(w.value(r, "user").Str())
	if contact := w.records[key{w.schema.Entity("contact").ID, id}]; contact != nil && w.holds(contact) {
		return true
	}
	user := w.records[key{w.schema.Entity("user").ID, id}]
	return user != nil && (user.Merged() || w.isOwnUser(user))
}

// isOwn reports whether the record is one that the attacker's site may change.
func (w *world) isOwn(r *crm.Record) bool {
	switch e := w.schema.EntityByID(r.Entity); {
	case e.Name == "user":
		return w.isOwnUser(r)
	case e.Name == "credential":
		return w.isOwnCredential(r)
	case e.Name == "node", classes[e.Name] == siteSetting:
		return w.isOwnSite(r)
	default:
		return classes[e.Name] != companySetting && w.holds(r)
	}
}
