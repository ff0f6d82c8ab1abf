package server_test

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"net"
	"net/http"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/lostdata"
	"github.com/tradepost-crm/tradepost/fleet/wan"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/internal/simnet"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/diskcrypt"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// A slowLink connects a master to the site "ship". It is fast until slowDown is called.
type slowLink struct {
	t        *testing.T
	network  *simnet.Network
	hq       *servertest.Node
	settings config.Settings // of the ship's node
	env      config.Env
}

func withSlowLink(t *testing.T, test func(*testing.T, *slowLink)) {
	synctest.Test(t, func(t *testing.T) {
		l := &slowLink{t: t, network: simnet.New(simnet.Config{Matrix: wan.Uniform(2*time.Millisecond, "hq", "ship")})}
		t.Cleanup(func() { l.network.Close() })
		s, env := l.host("hq", "10.0.0.1")
		_, err := server.Init(t.Context(), server.InitOptions{Settings: s, Site: "hq"}, env)
		must(t, err)
		l.hq = l.start(s, env)
		servertest.Eventually(t, l.hq.Keys().CheckCanEncrypt)
		_, err = l.hq.Client.Territories().Add(t.Context(), "sea", "Sea", 0)
		must(t, err)
		_, err = l.hq.Client.Sites().Add(t.Context(), api.NewSite{Name: "ship", Territories: []string{"sea"}}, 0)
		must(t, err)
		l.settings, l.env = l.host("ship", "10.0.0.2")
		test(t, l)
	})
}

func (l *slowLink) host(site, ip string) (config.Settings, config.Env) {
	host, s, env := l.network.Host(site, ip), config.Default(), servertest.Env()
	withIdleQueue(&s, &env)
	s.Dir, s.Listen = l.t.TempDir(), config.Addresses{HTTP: "127.0.0.1:7300", Sync: ip + ":7400", Raft: ip + ":7401"}
	port := func(addr string) string { return addr[strings.LastIndex(addr, ":")+1:] }
	env.Dial, env.WaitForGossipTimers = host.Dial, true
	env.Listen = func(addr string) (net.Listener, error) { return host.Listen(port(addr)) }
	env.ListenHTTP = env.Listen
	env.ListenPacket = func(addr string) (net.PacketConn, error) { return host.ListenPacket(port(addr)) }
	return s, env
}

// start runs a node, with a client on the same machine.
func (l *slowLink) start(s config.Settings, env config.Env) *servertest.Node {
	n := servertest.Start(l.t, s, servertest.WithEnv(env))
	dial := func(ctx context.Context, _, addr string) (net.Conn, error) { return env.Dial(ctx, addr) }
	n.Client.HTTP = &http.Client{Transport: &http.Transport{DialContext: dial}}
	return n
}

// slowDown sets a round trip of 700 ms and a rate in bit/s. If resets is set, connections break every 20 to 40 s.
func (l *slowLink) slowDown(rate int64, resets bool) {
	must(l.t, l.network.SetShape("ship", simnet.Shape{Bandwidth: rate / 8, RTT: 700 * time.Millisecond}))
	for i := 0; resets && i < 500; i++ {
		reset := time.AfterFunc(time.Duration(2+30*i+i*7%11)*time.Second, func() { _ = l.network.ResetSite("ship") })
		l.t.Cleanup(func() { reset.Stop() })
	}
}

func (l *slowLink) token(role auth.Role) string {
	token, err := l.hq.Client.Nodes().Add(l.t.Context(), api.NewNode{Site: "ship", Role: string(role)})
	must(l.t, err)
	return token.Token
}

func (l *slowLink) join(role auth.Role) {
	l.t.Helper()
	_, err := server.Join(l.t.Context(), l.settings, l.token(role), l.env)
	must(l.t, err)
}

func (l *slowLink) await(what string, limit time.Duration, done func() bool) {
	l.t.Helper()
	start := time.Now()
	for tick := time.Tick(time.Second); !done(); <-tick {
		if time.Since(start) > limit {
			l.t.Fatalf("%s: not done after %v", what, limit)
		}
	}
	l.t.Logf("%s: %v", what, time.Since(start))
}

func (l *slowLink) startReplica() *servertest.Node {
	ship := l.start(l.settings, l.env)
	l.await("bootstrap", time.Minute, func() bool { return ship.Replica().Ready() == nil && ship.HasLease() })
	return ship
}

// addBacklog creates records for the ship that compress to about the given number of bytes.
func (l *slowLink) addBacklog(bytes int) {
	for range bytes / 3000 {
		text := base64.StdEncoding.EncodeToString(randomBytes(3000))
		_, err := l.hq.Client.Records().Create(l.t.Context(), "product", api.Fields{"name": rand.Text(), "code": rand.Text(), "description": text}, 0)
		must(l.t, err)
	}
}

func randomBytes(n int) []byte {
	b := make([]byte, n)
	rand.Read(b)
	return b
}

// Each exchange of a branch completes while a catch-up fills the link. With resets, neither the keys nor the offer
// fit into one connection.
func TestSlowLink_BranchExchanges(t *testing.T) {
	for rate, resets := range map[int64]bool{2400: false, 16_000: true} {
		t.Run(fmt.Sprint(rate), func(t *testing.T) {
			if testing.Short() && !resets {
				t.Skip("slow: the link with resets runs the same exchanges")
			}
			withSlowLink(t, func(t *testing.T, l *slowLink) { testBranchExchanges(t, l, rate, resets) })
		})
	}
}

func testBranchExchanges(t *testing.T, l *slowLink, rate int64, resets bool) {
	ctx, bytesPerMinute := t.Context(), int(rate/8*60)
	l.join(auth.RoleReplica)
	l.startReplica().Stop()
	for i := 0; len(l.hq.Keys().Ring().Restrict(2, []crm.TerritoryID{crm.Shared}).Encode()) < bytesPerMinute && i < 1000; i++ {
		must(t, l.hq.Keys().DestroyRecordKeys([]crm.RecordRef{{Entity: 100, ID: crm.RecordID(randomBytes(16))}}))
	}
	l.addBacklog(15 * bytesPerMinute)
	l.slowDown(rate, resets)
	ship, startedAt := l.start(l.settings, l.env), time.Now()
	l.await("health report", 5*time.Minute, func() bool {
		return slices.ContainsFunc(l.hq.ReportTimes(), startedAt.Before)
	})
	l.await("keys", 10*time.Minute, func() bool { return ship.Keys().CheckCanEncrypt() == nil })
	l.await("renewal", 10*time.Minute, func() bool { return ship.RenewCert(ctx) == nil })
	var copies []lostdata.Copy
	for range 10 {
		text := crm.TextValue(base64.StdEncoding.EncodeToString(randomBytes(bytesPerMinute / 10)))
		rec := &crm.Record{Cells: []crm.Cell{{Field: crm.FirstField, Value: text}}}
		copies = append(copies, lostdata.Copy{Entity: "account", Fields: []string{"name"}, Record: crm.AppendRecord(nil, rec)})
	}
	l.await("offer", 5*time.Minute, func() bool { return ship.SendOffer(ctx, copies) == nil })
	if got := l.hq.OfferedCopies()[ship.Identity().Node]; !reflect.DeepEqual(got, copies) {
		t.Errorf("the master has %d copies, which differ from the offer", len(got))
	}
	if ship.Replica().Status().TargetRev == 0 {
		t.Error("the catch-up was not running")
	}
	ship.Stop()
	l.await("disk key", 5*time.Minute, func() bool {
		return diskcrypt.WithKeysFromMasters(ctx, l.settings, ship.Identity(), l.env.WithDefaults(), func(*fieldcrypt.Ring) error { return nil }) == nil
	})
}

func TestSlowLink_JoinSurvivesALostResponse(t *testing.T) {
	for _, restart := range []bool{false, true} {
		withSlowLink(t, func(t *testing.T, l *slowLink) {
			l.slowDown(2400, false)
			token, joined := l.token(auth.RoleReplica), make(chan error, 1)
			join := func(ctx context.Context, s config.Settings) error {
				_, err := server.Join(ctx, s, token, l.env)
				return err
			}
			members := func() int {
				list, err := l.hq.Master().Members(t.Context())
				must(t, err)
				return len(list)
			}
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			go func() { joined <- join(ctx, l.settings) }()
			l.await("join request", time.Minute, func() bool { return members() == 2 })
			must(t, l.network.ResetSite("ship"))
			if restart {
				if cancel(); <-joined == nil {
					t.Fatal("the response was not lost")
				}
				joined <- join(t.Context(), l.settings)
			}
			must(t, <-joined)
			other := l.settings
			other.Dir = t.TempDir()
			if err := join(t.Context(), other); crm.CodeOf(err) != master.CodeJoinUsed || members() != 2 {
				t.Errorf("joining with another key: got %v and %d members", err, members())
			}
			must(t, l.network.SetShape("ship", simnet.Shape{}))
			l.startReplica()
		})
	}
}

func TestSlowLink_AMasterJoins(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	withSlowLink(t, func(t *testing.T, l *slowLink) {
		l.addBacklog(1 << 20) // the copy takes more than an hour
		l.slowDown(16_000, true)
		l.join(auth.RoleNonvoter)
		ctx, cancel := context.WithTimeout(t.Context(), 4*time.Hour)
		defer cancel()
		start := time.Now()
		must(t, server.Seed(ctx, l.settings, l.env))
		info, err := os.Stat(l.settings.Path("master.db"))
		must(t, err)
		t.Logf("copy of %d bytes: %v", info.Size(), time.Since(start))
		ship := l.start(l.settings, l.env)
		created, err := l.hq.Client.Records().Create(ctx, "account", api.Fields{"name": "Acme"}, 0)
		must(t, err)
		l.await("replication", 5*time.Minute, func() bool {
			_, _, err := ship.Client.Records().Get(ctx, "account", created.Item.ID, client.ReadOptions{})
			return err == nil && ship.Keys().CheckCanEncrypt() == nil
		})
		l.await("forwarded edit", 5*time.Minute, func() bool {
			_, err := ship.Client.Records().Create(ctx, "account", api.Fields{"name": "Globex"}, 0)
			return err == nil
		})
		job, err := l.hq.Client.Imports().Upload(ctx, "file.csv", strings.NewReader("name\n"+strings.Repeat(strings.Repeat("A", 99)+"\n", 1000)))
		must(t, err)
		_, err = l.hq.Jobs().Start(ctx, job.ID, app.Caller{Actor: "test"}, api.ImportSpec{Entity: "account"}, false)
		must(t, err)
		_, err = l.hq.Jobs().Cancel(ctx, job.ID) // so that it keeps its upload
		must(t, err)
		l.await("copy of an import", 20*time.Minute, func() bool { return len(ship.Jobs().List()) == 1 && ship.HasJobData(t, "name\nAAA") })
	})
}

// A catch-up that outlasts the lease locks out only those who have lost access.
func TestSlowLink_LeaseAndRevocationsPrecedeACatchUp(t *testing.T) {
	withSlowLink(t, func(t *testing.T, l *slowLink) {
		ctx, ids := t.Context(), map[string]string{}
		for _, name := range []string{"renamed", "deactivated", "deleted", "reset"} {
			user, err := l.hq.Client.Records().Create(ctx, "user", api.Fields{
				"name": name, "email": name + "@example.com", "site": "ship", "roles": []string{"admin"},
			}, 0)
			must(t, err)
			ids[name] = user.Item.ID
		}
		must(t, l.hq.Client.Users().SetPassword(ctx, ids["reset"], "gravel umbrella sonata"))
		l.join(auth.RoleReplica)
		l.startReplica().Stop()
		l.slowDown(2400, false)
		l.addBacklog(150_000)
		ship := l.start(l.settings, l.env)
		l.await("catch-up", 3*time.Minute, func() bool { return ship.Replica().Status().TargetRev > 0 })
		must(t, l.hq.Client.Do(ctx, "PATCH", "/api/v1/user/"+ids["renamed"], api.Fields{"name": "Ana"}, nil))
		must(t, l.hq.Client.Do(ctx, "PATCH", "/api/v1/user/"+ids["deactivated"], api.Fields{"active": false}, nil))
		must(t, l.hq.Client.Do(ctx, "DELETE", "/api/v1/user/"+ids["deleted"], nil, nil))
		must(t, l.hq.Client.Users().SetPassword(ctx, ids["reset"], "ladder quartz violin"))
		setLease := func(hours int) { // makes the leader sign a new one
			_, err := l.hq.Client.Sites().Update(ctx, "ship", api.SiteChange{SiteSettings: api.SiteSettings{LeaseHours: &hours}}, 0)
			must(t, err)
		}
		setLease(2)
		l.await("lease", 3*time.Minute, func() bool { return ship.LeaseTerm() == 2*time.Hour })

		hasAccess := func(name string) bool { return ship.App().CheckAccess(ctx, name+"@example.com") == nil }
		leaseFile := l.settings.DataPath("lease.json")
		intact, err := os.ReadFile(leaseFile)
		must(t, err)
		for _, content := range [][]byte{intact[:len(intact)/2], intact} {
			ship.Stop()
			must(t, os.WriteFile(leaseFile, content, 0o600))
			ship = l.start(l.settings, l.env)
			for name := range ids {
				if got := hasAccess(name); got != (name == "renamed") {
					t.Errorf("with %d of %d bytes of lease.json, the %s user has access: %t", len(content), len(intact), name, got)
				}
			}
		}
		_, err = l.hq.Client.Records().Create(ctx, "permission", api.Fields{"role": "intern", "entity": "account", "read": "own"}, 0)
		must(t, err)
		setLease(3)
		previous := ship.LastAccessCheck()
		l.await("next check", 5*time.Minute, func() bool { return ship.LastAccessCheck() != previous })
		if term := ship.LeaseTerm(); term != 2*time.Hour {
			t.Errorf("a lease of %v arrived before the permission that it covers", term)
		}

		must(t, l.network.SetShape("ship", simnet.Shape{}))
		l.await("end of the catch-up", 2*time.Minute, func() bool { return hasAccess("reset") && ship.LeaseTerm() == 3*time.Hour })
		l.await("deletion of the suspension", 6*time.Minute, func() bool { return !ship.HasSavedSuspension() })
	})
}
