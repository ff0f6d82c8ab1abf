package demo

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
)

func TestCut_StopsTunnelsToo(t *testing.T) {
	t.Setenv("NO_PROXY", "*")
	synctest.Test(t, func(t *testing.T) {
		check := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		ctx := t.Context()
		opts := Options{Masters: 2, Cities: []string{"Tokyo"}, Dir: t.TempDir(), Virtual: true, HTTPSOnly: true}
		c, err := New(ctx, opts, idleQueueEnv)
		check(err)
		defer func() { check(c.Close()) }()
		branch, err := c.Branches()[0].Node()
		check(err)
		statusAfter := func(d time.Duration) api.Status {
			<-time.After(d) // virtual time
			s, err := branch.Status(ctx)
			check(err)
			return s
		}
		if s := statusAfter(time.Second); !s.Connected || s.Tunnel == "" {
			t.Fatalf("before the cut: connected: %t, tunnel %q", s.Connected, s.Tunnel)
		}
		check(c.wanControls().Cut(ctx, "tokyo"))
		statusAfter(90 * time.Second) // the session times out
		for range 180 {               // long enough to try both ports of both masters
			if s := statusAfter(time.Second); s.Connected || s.Tunnel != "" {
				t.Fatalf("during the cut: connected: %t, tunnel %q", s.Connected, s.Tunnel)
			}
		}
		check(c.wanControls().Heal(ctx, "tokyo"))
		if s := statusAfter(2 * time.Minute); !s.Connected || s.Tunnel == "" {
			t.Errorf("after the cut: connected: %t, tunnel %q", s.Connected, s.Tunnel)
		}
	})
}
