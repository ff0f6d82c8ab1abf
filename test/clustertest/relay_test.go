package clustertest

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/replica"
	"github.com/tradepost-crm/tradepost/store"
)

// A fixture is a scriptEnv inside a test's synctest bubble.
type fixture struct {
	*scriptEnv
	t   *testing.T
	ctx context.Context
}

// withFixture calls fn with a new scriptEnv in virtual time.
func withFixture(t *testing.T, fn func(fixture)) {
	if testing.Short() {
		t.Skip("slow: starts a whole cluster")
	}
	dir := t.TempDir()
	inBubble(t, func(t *testing.T, ctx context.Context) {
		env := newScriptEnv(dir, 1)
		defer func() {
			if err := env.close(); err != nil {
				t.Error(err)
			}
		}()
		fn(fixture{env, t, ctx})
	})
}

func (s fixture) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s fixture) do(lines ...string) {
	s.t.Helper()
	s.must(s.runLines(s.ctx, lines...))
}

// status returns a branch's replica status.
func (s fixture) status(name string) replica.Status {
	s.t.Helper()
	m, err := s.cluster.Member(name)
	s.must(err)
	n, err := m.Node()
	s.must(err)
	return n.Replica().Status()
}

// value reads a field of a record at a node.
func (s fixture) value(name string, consistency crm.Consistency, record, field string) (string, error) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.ctx, 10*time.Second)
	defer cancel()
	api, err := s.api(ctx, name)
	s.must(err)
	var got string
	_, err = api.Read(ctx, consistency, func(r *store.Reader) error {
		e, err := s.entity(r, record)
		if err != nil {
			return err
		}
		rec, err := r.Record(e.ID, s.id(record))
		if rec != nil {
			got = rec.Value(e.Field(field).ID).String()
		}
		return err
	})
	return got, err
}

// wanBytes returns the bytes transferred between the masters' cities and all other cities.
func (s fixture) wanBytes() (bytes int64) {
	isMasterCity := func(city string) bool { return strings.HasPrefix(city, "hq-") }
	for _, l := range s.cluster.Network().Links() {
		if isMasterCity(l.A) != isMasterCity(l.B) {
			bytes += l.BytesAB + l.BytesBA
		}
	}
	return bytes
}

// relayTreeScript sets up a relay tree: masters, then region, then porto, then faro and evora.
var relayTreeScript = []string{
	"cluster branches=lisbon spare=region,porto,faro,evora rtt=80ms links=region:porto:10ms,porto:faro:2ms,porto:evora:2ms,region:faro:12ms,region:evora:12ms",
	"territory north", "relay region north key-accounts", "relay porto north", "wait 30s", "join faro north via=porto", "join evora north via=porto",
	`create hq account/one name="One" territory=north`, "converge",
}

// WAN traffic barely grows with the number of branches behind a relay, because each record crosses the WAN
// once.
func TestRelay_ReducesWANTraffic(t *testing.T) {
	cost := map[int]int64{}
	for _, branches := range []int{1, 5} {
		withFixture(t, func(s fixture) {
			names := []string{"faro", "evora", "braga", "sines", "tomar"}
			var links []string
			for _, n := range names {
				links = append(links, "region:"+n+":2ms")
			}
			s.do("cluster branches=lisbon spare=region,"+strings.Join(names, ",")+" rtt=80ms links="+strings.Join(links, ","), "territory north")
			s.createAccounts("north", 2000)
			s.do("converge", "relay region north", "wait 30s")
			for _, n := range names[:branches] {
				s.do("join " + n + " north via=region")
			}
			s.do("converge")
			for i := range 100 {
				s.do(fmt.Sprintf("edit hq account/%d description=%q", i*20, s.randomText(200)), "wait 300ms")
			}
			s.do("converge")
			for _, n := range names[:branches] {
				if upstream := s.status(n).Master; upstream != "region:7400" {
					t.Errorf("%s is connected to %s, want the relay", n, upstream)
				}
			}
			cost[branches] = s.wanBytes()
		})
	}
	t.Logf("WAN traffic with 1 branch: %d bytes, with 5: %d, %.2f times", cost[1], cost[5], float64(cost[5])/float64(cost[1]))
	if 2*cost[5] >= 3*cost[1] {
		t.Errorf("WAN traffic: got %d bytes with 5 branches, want less than 1.5 times the %d bytes with 1", cost[5], cost[1])
	}
}

// randomText returns n letters that do not compress well.
func (s fixture) randomText(n int) string {
	b := make([]byte, n)
	rng := rand.New(s.rand)
	for i := range b {
		b[i] = "abcdefghijklmnopqrstuvwxyz0123456789"[rng.IntN(36)]
	}
	return string(b)
}

// createAccounts creates account/0 to account/n-1.
func (s fixture) createAccounts(territory string, n int) {
	s.t.Helper()
	for from := 0; from < n; from += 100 {
		var ops [][]string
		for i := from; i < min(from+100, n); i++ {
			record, name := fmt.Sprintf("account/%d", i), fmt.Sprintf("name=Account %d", i)
			ops = append(ops, []string{"create", record, name, "territory=" + territory, "description=" + s.randomText(100)})
		}
		_, err := s.save(s.ctx, "hq", nil, ops...)
		s.must(err)
	}
}

// A branch that lost its base and cannot reach a master bootstraps from a relay, and commits its edits
// through that relay.
func TestRelay_BootstrapsBranchWithoutMasters(t *testing.T) {
	withFixture(t, func(s fixture) {
		s.do(relayTreeScript...)
		s.createAccounts("north", 500)
		s.do("converge", "wait 20m")
		faro, err := s.cluster.Member("faro")
		s.must(err)
		s.must(faro.Stop())
		s.must(os.Remove(filepath.Join(faro.Dir(), "base.db")))
		for _, upstream := range []string{"m1", "m2", "m3", "region"} {
			s.do("cut faro " + upstream)
		}
		before := s.wanBytes()
		s.must(faro.Start())
		s.do("wait 1m")
		if st := s.status("faro"); !st.Ready || st.Master != "porto:7400" || st.VerifiedRev != st.Revision {
			t.Errorf("status after 1m: got %+v, want ready, verified and connected to porto", st)
		}
		if transferred := s.wanBytes() - before; transferred > 30_000 { // the records take 70,000 bytes; the margin allows for lease traffic
			t.Errorf("%d bytes crossed the WAN to bootstrap a branch", transferred)
		}
		s.do("edit faro account/one name=Two", "converge")
		if got, err := s.value("hq", crm.Consistency{Level: crm.Local}, "account/one", "name"); got != "Two" || err != nil {
			t.Errorf("name at the leader: got %q, %v; want Two", got, err)
		}
	})
}

// A branch behind two relays serves leader reads and bounded reads. When the masters are unreachable, it
// reports its lag and fails such reads.
func TestRelay_ReadsThroughRelays(t *testing.T) {
	withFixture(t, func(s fixture) {
		s.do(relayTreeScript...)
		for i := range 5 {
			want := fmt.Sprint("name ", i)
			s.do("edit hq account/one name=\"" + want + "\"")
			if got, err := s.value("faro", crm.Consistency{Level: crm.Leader}, "account/one", "name"); got != want || err != nil {
				t.Errorf("leader read at faro: %q, %v; want %q", got, err, want)
			}
			s.do("wait 7s")
			s.do("edit hq account/one name=\"" + want + "!\"")
			s.do("wait 3s")
			start := time.Now()
			bounded := crm.Consistency{Level: crm.Bounded, MaxStale: 2 * time.Second}
			if got, err := s.value("faro", bounded, "account/one", "name"); got != want+"!" || err != nil {
				t.Errorf("bounded read at faro: %q, %v; want %q", got, err, want+"!")
			}
			if elapsed := time.Since(start); elapsed > time.Second {
				t.Errorf("bounded read at faro took %v", elapsed)
			}
		}
		s.do("cut region", "cut porto m1", "cut porto m2", "cut porto m3", "edit hq account/one name=unseen", "wait 20s")
		if st := s.status("faro"); st.Master != "porto:7400" || st.LagSeconds < 15 {
			t.Errorf("20 s after the masters were lost: connected to %s, lag %.0f s", st.Master, st.LagSeconds)
		}
		for _, consistency := range []crm.Consistency{{Level: crm.Leader}, {Level: crm.Bounded, MaxStale: 10 * time.Second}} {
			got, err := s.value("faro", consistency, "account/one", "name")
			if !slices.Contains([]crm.Code{crm.CodeStale, crm.CodeNoLeader, crm.CodeTimeout}, crm.CodeOf(err)) {
				t.Errorf("%s read with the masters unreachable: %q, %v", consistency.Level, got, err)
			}
		}
		s.do("wait 1m")
		if upstream := s.status("faro").Master; upstream == "porto:7400" || upstream == "region:7400" {
			t.Errorf("faro is still connected to %s, which has no upstream", upstream)
		}
		if got := s.metric("porto", "tradepost_relay_unavailable"); got != 1 {
			t.Errorf("porto's relay unavailability metric is %v, want 1", got)
		}
		s.do("heal", "converge", "wait 1m")
		if got := s.metric("porto", "tradepost_relay_unavailable"); got != 0 {
			t.Errorf("porto's relay unavailability metric is %v after reconnecting, want 0", got)
		}
	})
}

// metric reads a node's metric that has no labels.
func (s fixture) metric(name, metric string) float64 {
	s.t.Helper()
	client, err := s.client(s.ctx, name)
	s.must(err)
	req, err := http.NewRequestWithContext(s.ctx, http.MethodGet, client.BaseURL+"/metrics", nil)
	s.must(err)
	req.Header.Set("Authorization", "Bearer "+client.Token)
	res, err := client.HTTP.Do(req)
	s.must(err)
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	s.must(err)
	for line := range strings.Lines(string(body)) {
		if value, ok := strings.CutPrefix(line, metric+" "); ok {
			v, err := strconv.ParseFloat(strings.TrimSpace(value), 64)
			s.must(err)
			return v
		}
	}
	s.t.Fatalf("%s has no metric %s: %s", name, metric, res.Status)
	return 0
}

// Promoting a non-voter to be the only master must also mark it as a voter in its node record. Otherwise
// it could be removed, along with the last copy of the data.
func TestNonvoter_VotesAfterPromotion(t *testing.T) {
	withFixture(t, func(s fixture) {
		s.do("cluster branches=lisbon spare=madrid", "add-nonvoter madrid", "converge", "kill-masters", "promote m4", "converge")
		s.must(s.read(s.ctx, "m4", func(r *store.Reader) error {
			for rec, err := range r.Scan(r.Schema().EntityByID(crm.EntityNode)) {
				if err != nil {
					return err
				}
				role, status, suffrage := rec.Value(crm.NodeRole).Str(), rec.Value(crm.NodeStatus).Str(), rec.Value(crm.NodeSuffrage).Str()
				if role == "master" && status != "removed" && suffrage == "nonvoter" {
					t.Errorf("node %d is the only master but has suffrage %s", rec.Value(crm.NodeNumber).Int(), suffrage)
				}
			}
			return nil
		}))
	})
}

// When a relay crashes and recovers, each downstream branch counts one upstream change and then stays
// connected, however much time passes.
func TestRelay_NoFlapping(t *testing.T) {
	withFixture(t, func(s fixture) {
		s.do(relayTreeScript...)
		s.do("wait 20m")
		initialChanges := map[string]int{}
		for _, n := range []string{"faro", "evora", "porto", "region"} {
			initialChanges[n] = s.status(n).UpstreamChanges
		}
		s.do("crash porto", "wait 2m")
		for _, n := range []string{"faro", "evora"} {
			if upstream := s.status(n).Master; upstream != "region:7400" {
				t.Errorf("%s switched to %s, want region", n, upstream)
			}
		}
		s.do("restart porto", "wait 2h", "converge")
		for n, want := range map[string]int{"faro": 1, "evora": 1, "region": 0} {
			if st := s.status(n); st.UpstreamChanges-initialChanges[n] != want {
				t.Errorf("%s changed upstream %d times, want %d; connected to %s, candidates %+v",
					n, st.UpstreamChanges-initialChanges[n], want, st.Master, st.Candidates)
			}
		}
		if upstream := s.status("faro").Master; upstream != "porto:7400" {
			t.Errorf("faro is connected to %s, want porto", upstream)
		}
	})
}
