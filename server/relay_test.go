package server_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// A relay serves a site that has credentials only while head office lets it hold them.
func TestRelay_NeedsSignInFor(t *testing.T) {
	if testing.Short() {
		t.Skip("end-to-end: restarts nodes and hashes passwords")
	}
	servertest.InVirtualTime(t, func(t *testing.T) {
		ctx := t.Context()
		hq, lisbon := newPair(t)
		relay := hq.AddRelay(t)

		// All nodes are equally near, so Lisbon uses the relay only if it cannot reach the master.
		var masterBlocked atomic.Bool
		connectThroughRelay := func() {
			t.Helper()
			awaitBranch(t, hq, relay)
			awaitBranch(t, hq, lisbon)
			lisbon.Stop()
			env := servertest.Env()
			env.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
				if addr == hq.Settings.Listen.Sync && masterBlocked.Load() {
					return nil, errors.New("no route to the master")
				}
				return servertest.Env().Dial(ctx, addr)
			}
			masterBlocked.Store(true)
			lisbon = servertest.Start(t, lisbon.Settings, servertest.WithEnv(env))
			awaitUpstream(t, lisbon, relay)
			masterBlocked.Store(false)
		}
		wantUnserved := func(sites ...string) {
			t.Helper()
			var s api.Status
			must(t, relay.Client.Diagnostics().Status(ctx, &s))
			if !slices.Equal(s.Relay.NeedsSignInFor, sites) {
				t.Errorf("the relay needs --signin-for %q, want %q", s.Relay.NeedsSignInFor, sites)
			}
		}
		connectThroughRelay()
		wantUnserved()

		ana := addSiteUser(t, hq, "ana@example.com", "sales", "lisbon")
		awaitUpstream(t, lisbon, hq)
		awaitBranch(t, hq, lisbon)
		awaitBranch(t, hq, relay)
		newSiteBrowser(t, lisbon, "ana@example.com").signIn(http.StatusCreated, "")
		newSiteBrowser(t, relay, "ana@example.com").signIn(http.StatusUnauthorized, "")
		servertest.WantNoLeaks(t, relay.Settings.Dir, storedSecrets(t, hq, ana)...)
		wantUnserved("lisbon")

		change := api.SiteChange{SiteSettings: api.SiteSettings{SignInFor: &[]string{"lisbon"}}}
		_, err := hq.Client.Sites().Update(ctx, "madrid", change, servertest.WaitCommitted)
		must(t, err)
		connectThroughRelay()
		wantUnserved()
		must(t, hq.Client.Users().SetPassword(ctx, ana, resetPassword))
		awaitBranch(t, hq, lisbon)
		awaitUpstream(t, lisbon, relay)
		if got, want := storedSecrets(t, lisbon, ana), storedSecrets(t, hq, ana); !slices.Equal(got, want) {
			t.Errorf("the branch has %q through the relay, want %q", got, want)
		}
	})
}

// A relay passes on new keys, and fetches the reports that a downstream node requests.
func TestRelay_FetchesOnDemand(t *testing.T) {
	if testing.Short() {
		t.Skip("end-to-end: restarts a node")
	}
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, lisbon := newPair(t)
		relay := hq.AddRelay(t)
		awaitBranch(t, hq, relay)
		awaitBranch(t, hq, lisbon)
		lisbon.Stop()
		env := servertest.Env()
		env.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			if addr == hq.Settings.Listen.Sync {
				return nil, errors.New("no route to the master")
			}
			return servertest.Env().Dial(ctx, addr)
		}
		lisbon = servertest.Start(t, lisbon.Settings, servertest.WithEnv(env))
		awaitUpstream(t, lisbon, relay)
		time.Sleep(time.Minute) // virtual time

		before := lisbon.Keys().Fingerprint()
		must(t, hq.Keys().AddRoot())
		time.Sleep(24 * time.Second) // virtual time: one heartbeat interval and one poll for each level
		if lisbon.Keys().Fingerprint() == before {
			t.Error("the new key did not reach the branch")
		}

		members, err := lisbon.Members(t.Context())
		must(t, err)
		for _, m := range members {
			if age := time.Since(m.LastReport); age > time.Second {
				t.Errorf("the report of node %d is %s old", m.Node, age)
			}
		}
	})
}

// awaitUpstream waits until the branch is connected to upstream.
func awaitUpstream(t *testing.T, branch, upstream *servertest.Node) {
	t.Helper()
	servertest.Eventually(t, func() error {
		if s := branch.Replica().Status(); !s.Connected || s.Master != upstream.Settings.Listen.Sync {
			return fmt.Errorf("the branch is not connected to %s: %+v", upstream.Identity().Site, s)
		}
		return nil
	})
}
