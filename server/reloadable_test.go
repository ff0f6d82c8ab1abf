package server_test

import (
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/internal/platform"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/reload"
	"github.com/tradepost-crm/tradepost/server/servertest"
	"github.com/tradepost-crm/tradepost/test/certtest"
)

// supervise runs the stopped node n under a supervisor. The result reloads it with changed settings, or with an error.
func supervise(t *testing.T, n *servertest.Node, announce func(server.StartLink)) func(func(*config.Settings) error) {
	signals, edits := make(chan os.Signal), make(chan func(*config.Settings) error)
	cfg := reload.Config{Settings: n.Settings, Env: n.Env, Level: new(slog.LevelVar), Signals: signals}
	cfg.Load = func() (config.Settings, error) {
		s := n.Settings
		err := (<-edits)(&s)
		return s, err
	}
	sv, err := reload.Open(cfg, func(env config.Env) (reload.Service, error) {
		opened, err := server.Open(n.Settings, env)
		return &server.Reloadable{Node: opened, Announce: announce}, err
	})
	must(t, err)
	done := make(chan error)
	go func() { done <- sv.Run(t.Context()) }()
	t.Cleanup(func() { must(t, <-done) })
	return func(edit func(*config.Settings) error) {
		signals <- syscall.SIGHUP
		edits <- edit
	}
}

// awaitConfigProblem waits for a problem of a reload that contains text, or for none if text is "".
func awaitConfigProblem(t *testing.T, n *servertest.Node, text string) {
	t.Helper()
	servertest.Eventually(t, func() error {
		var status api.Status
		err, got := n.Client.Diagnostics().Status(t.Context(), &status), ""
		if errors.Is(err, syscall.ECONNREFUSED) {
			t.Fatal("the port was closed during the reload")
		}
		for _, p := range status.Problems {
			if p.Code == reload.CodeInvalid || p.Code == reload.CodeRestartNeeded {
				got = p.Message
			}
		}
		if err != nil || !status.Ready && text == "" || !strings.Contains(got, text) || text == "" && got != "" {
			return errors.Join(err, fmt.Errorf("ready: %t, problem %q, want %q", status.Ready, got, text))
		}
		return nil
	})
}

func TestReload_AppliesAllOrNothing(t *testing.T) {
	t.Parallel()
	hq, links, target := servertest.NewMaster(t), make(chan string, 9), t.TempDir()
	hq.Stop()
	reloadWith := supervise(t, hq, func(link server.StartLink) { links <- link.URL })
	_, secret, _ := strings.Cut(<-links, "#setup=")
	for _, c := range []struct {
		edit      func(*config.Settings) error
		problem   string
		hasTarget bool
	}{
		{func(*config.Settings) error { return errors.New("line 3: http://a:secret@b") }, "line 3: http://b", false},
		{func(s *config.Settings) error { s.PDFFonts = []string{"gone.ttf"}; return nil }, "gone.ttf", false},
		{func(s *config.Settings) error { s.LogFormat = "json"; return nil }, "restart: log_format", true},
		{func(*config.Settings) error { return nil }, "", true},
	} {
		reloadWith(func(s *config.Settings) error { s.Backup.Target = target; return c.edit(s) })
		awaitConfigProblem(t, hq, c.problem)
		if _, err := hq.Client.Backups().Schedule(t.Context()); (err == nil) != c.hasTarget {
			t.Errorf("with the problem %q: got %v, want a backup target: %t", c.problem, err, c.hasTarget)
		}
	}
	body := fmt.Sprintf(`{"secret":%q,"name":"Ana","email":"ana@example.com","password":"ladder quartz violin"}`, secret)
	resp, err := hq.Client.HTTP.Post(hq.Client.BaseURL+"/api/v1/session/setup", "application/json", strings.NewReader(body))
	must(t, err)
	if resp.Body.Close(); resp.StatusCode != http.StatusNoContent {
		t.Errorf("the setup link after the reloads: %s", resp.Status)
	}
}

func TestReload_HoldsRequestsAndReopensOnlyForAChange(t *testing.T) {
	t.Parallel()
	hq := servertest.NewMaster(t)
	hq.Stop()
	reloadWith := supervise(t, hq, func(server.StartLink) {})
	awaitConfigProblem(t, hq, "")
	hq.Client.HTTP = &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	var terms [2]string
	for i := range terms {
		for range 2 { // the second waits for the first
			reloadWith(func(s *config.Settings) error { s.FileMB = 7; return nil })
		}
		var status api.Status
		must(t, hq.Client.Diagnostics().Status(t.Context(), &status))
		if terms[i] = status.Raft.Term; !status.Ready || terms[i] != terms[0] {
			t.Errorf("not ready: %q, Raft terms %q", status.NotReady, terms)
		}
	}
}

func TestReload_KeepsAnOfflineBranchUnlocked(t *testing.T) {
	t.Parallel()
	hq, branch, _, contact := newSealedPair(t)
	branch.Stop()
	reloadWith := supervise(t, branch, nil)
	servertest.Eventually(t, func() error { return revealNationalID(t, branch, contact) })
	hq.Stop()
	reloadWith(func(s *config.Settings) error { s.PDFFonts = []string{"gone.ttf"}; return nil })
	awaitConfigProblem(t, branch, "gone.ttf")
	reloadWith(func(s *config.Settings) error { s.FileMB = 7; return nil })
	awaitConfigProblem(t, branch, "")
	must(t, revealNationalID(t, branch, contact))
}

func TestReload_DoesNotReopenOnAFullDisk(t *testing.T) {
	t.Parallel()
	hq := servertest.NewMaster(t)
	hq.Stop()
	hq.Env.ProbeDisk = func(string) platform.Disk { return platform.Disk{Err: syscall.ENOSPC} }
	reloadWith := supervise(t, hq, func(server.StartLink) {})
	servertest.Eventually(t, func() error {
		var status api.Status
		if err := hq.Client.Diagnostics().Status(t.Context(), &status); !strings.Contains(status.NotReady, "disk is full") {
			return errors.Join(err, errors.New("the disk is not reported as full"))
		}
		return nil
	})
	reloadWith(func(s *config.Settings) error { s.FileMB = 7; return nil })
	awaitConfigProblem(t, hq, "not applied: the disk is full")
}

func TestReload_ReadsTheWebCertificate(t *testing.T) {
	t.Parallel()
	hq, dir := servertest.NewMaster(t), t.TempDir()
	hq.Stop()
	certtest.WriteWebCert(t, dir, 1)
	hq.Settings.WebCert, hq.Settings.WebKey = filepath.Join(dir, "web.crt"), filepath.Join(dir, "web.key")
	reloadWith := supervise(t, hq, func(server.StartLink) {})
	renewed := certtest.WriteWebCert(t, dir, 2)
	for range 2 { // the second waits for the first
		reloadWith(func(*config.Settings) error { return nil })
	}
	c, err := tls.Dial("tcp", hq.Settings.Listen.HTTP, &tls.Config{RootCAs: renewed, ServerName: "crm.example"})
	must(t, err)
	c.Close()
}

func TestStartLink_SaysWhetherItWorks(t *testing.T) {
	t.Parallel()
	hq := servertest.NewMaster(t, servertest.WithHTTPS("hq1.example.com")) // it reaches no ACME server
	branch := joinWithHTTPS(t, hq, "lisbon", servertest.WithHTTPS("lisbon.internal"))()
	for _, n := range []*servertest.Node{hq, branch} {
		n.Stop()
		links := make(chan server.StartLink, 9)
		supervise(t, n, func(link server.StartLink) { links <- link })
		if got := <-links; !strings.HasPrefix(got.URL, n.Settings.URL) || got.IsSetup != (n == hq) || (got.Problem != nil) != (n == hq) {
			t.Errorf("%s: got %+v", n.Settings.URL, got)
		}
	}
}
