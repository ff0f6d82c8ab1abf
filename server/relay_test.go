package server

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

// A relay serves a site that has credentials only while head office lets it hold them.
func TestRelay_NeedsSignInFor(t *testing.T) {
	if testing.Short() {
		t.Skip("end-to-end: restarts nodes and hashes passwords")
	}
	inVirtualTime(t, func(t *testing.T) {
		ctx := t.Context()
		hq, lisbon := newPair(t)
		relay := startRelay(t, hq)

		// All nodes are equally near, so Lisbon uses the relay only if it cannot reach the master.
		var masterBlocked atomic.Bool
		connectThroughRelay := func() {
			t.Helper()
			awaitBranch(t, hq, relay)
			awaitBranch(t, hq, lisbon)
			lisbon.stop()
			env := testEnv
			env.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
				if addr == hq.settings.Listen.Sync && masterBlocked.Load() {
					return nil, errors.New("no route to the master")
				}
				return testEnv.Dial(ctx, addr)
			}
			masterBlocked.Store(true)
			lisbon = startNodeWithEnv(t, lisbon.settings, env)
			awaitUpstream(t, lisbon, relay)
			masterBlocked.Store(false)
		}
		wantUnserved := func(sites ...string) {
			t.Helper()
			var s api.Status
			must(t, relay.api.Diagnostics().Status(ctx, &s))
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
		wantNoLeaks(t, relay.settings.Dir, storedSecrets(t, hq, ana)...)
		wantUnserved("lisbon")

		_, err := hq.api.Sites().Update(ctx, "madrid", api.SiteChange{SiteSettings: api.SiteSettings{SignInFor: &[]string{"lisbon"}}}, waitCommitted)
		must(t, err)
		connectThroughRelay()
		wantUnserved()
		must(t, hq.api.Users().SetPassword(ctx, ana, resetPassword))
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
	inVirtualTime(t, func(t *testing.T) {
		hq, lisbon := newPair(t)
		relay := startRelay(t, hq)
		awaitBranch(t, hq, relay)
		awaitBranch(t, hq, lisbon)
		lisbon.stop()
		env := testEnv
		env.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			if addr == hq.settings.Listen.Sync {
				return nil, errors.New("no route to the master")
			}
			return testEnv.Dial(ctx, addr)
		}
		lisbon = startNodeWithEnv(t, lisbon.settings, env)
		awaitUpstream(t, lisbon, relay)
		time.Sleep(time.Minute) // virtual time

		before := lisbon.keys.Fingerprint()
		must(t, hq.keys.AddRoot())
		time.Sleep(24 * time.Second) // virtual time: one heartbeat interval and one poll for each level
		if lisbon.keys.Fingerprint() == before {
			t.Error("the new key did not reach the branch")
		}

		members, err := lisbon.members(t.Context())
		must(t, err)
		for _, m := range members {
			if age := time.Since(m.LastReport); age > time.Second {
				t.Errorf("the report of node %d is %s old", m.Node, age)
			}
		}
	})
}

// startRelay starts a relay at the new site madrid.
func startRelay(t *testing.T, hq *testNode) *testNode {
	t.Helper()
	ctx := t.Context()
	_, err := hq.api.Sites().Add(ctx, api.NewSite{Name: "madrid", Territories: []string{"iberia"}}, 0)
	must(t, err)
	token, err := hq.api.JoinTokens().Create(ctx, "madrid", "replica", time.Hour)
	must(t, err)
	settings := newTestSettings(t, filepath.Join(t.TempDir(), "madrid"))
	settings.Relay = true
	_, err = Join(ctx, settings, auth.RoleReplica, token.Token, testEnv)
	must(t, err)
	return startNode(t, settings)
}

// awaitUpstream waits until the branch is connected to upstream.
func awaitUpstream(t *testing.T, branch, upstream *testNode) {
	t.Helper()
	eventually(t, func() error {
		if s := branch.replica.Status(); !s.Connected || s.Master != upstream.settings.Listen.Sync {
			return fmt.Errorf("the branch is not connected to %s: %+v", upstream.id.Site, s)
		}
		return nil
	})
}
