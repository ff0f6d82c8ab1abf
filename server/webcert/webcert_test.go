package webcert

import (
	"context"
	"crypto/x509"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/test/certtest"
)

func TestWeb_NewCertificate(t *testing.T) {
	dir := t.TempDir()
	certtest.WriteWebCert(t, dir, 1)
	c := &reloader{certFile: filepath.Join(dir, "web.crt"), keyFile: filepath.Join(dir, "web.key"), log: slog.New(slog.DiscardHandler)}
	must(t, c.load())
	serial := func() int64 {
		c.checkedAt = time.Time{}
		return c.certificate().Leaf.SerialNumber.Int64()
	}
	certtest.WriteWebCert(t, dir, 2222)
	if got := serial(); got != 2222 {
		t.Errorf("got serial number %d, want 2222", got)
	}
	must(t, os.WriteFile(c.certFile, []byte("half a certif"), 0o600))
	if got := serial(); got != 2222 {
		t.Errorf("with a corrupt certificate file: got serial number %d, want 2222", got)
	}
	must(t, os.Remove(c.keyFile))
	if got := serial(); got != 2222 {
		t.Errorf("with a missing key file: got serial number %d, want 2222", got)
	}
}

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

func TestProblem_WarnsBeforeBrowsersRefuse(t *testing.T) {
	day := func(n int) time.Time { return time.Date(2030, 1, 1+n, 0, 0, 0, 0, time.UTC) }
	for _, c := range []struct {
		lifetime, age int // days
		want          bool
	}{{90, -1, true}, {90, 70, false}, {90, 80, true}, {90, 91, true}, {6, 4, false}} {
		cert := &x509.Certificate{NotBefore: day(0), NotAfter: day(c.lifetime)}
		if got := datesProblem(cert, day(c.age)); (got != nil) != c.want {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}

func TestRetry_SkipsOneDelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		orders, env := 0, config.Env{Logger: slog.New(slog.DiscardHandler)}
		r := newClusterRenewer(Config{Env: env, Sign: func(context.Context, string, []byte) ([]byte, error) {
			orders++
			return nil, os.ErrDeadlineExceeded
		}})
		r.states.Store("wrong-clock", state{next: time.Now().Add(minRenewalInterval)})
		for want := 1; want <= 2; want++ {
			for range 2 {
				r.renewDue(t.Context(), []string{"failing", "wrong-clock"})
			}
			if orders != want {
				t.Errorf("got %d orders, want %d", orders, want)
			}
			(&Listener{renewers: []*renewer{r}}).Retry()
		}
	})
}
