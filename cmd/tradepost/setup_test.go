package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/test/testport"
)

func TestMakeSetup(t *testing.T) {
	if testing.Short() {
		t.Skip("end-to-end: runs make and real processes")
	}
	dir, address := t.TempDir(), testport.Reserve(t)
	binary, lookErr := exec.LookPath("tradepost") // TestMain provides it
	makefile, err := filepath.Abs("../../Makefile")
	must(t, errors.Join(lookErr, err, os.Symlink(binary, filepath.Join(dir, "tradepost"))))
	env := append(os.Environ(), "TRADEPOST_LISTEN_HTTP="+address,
		"TRADEPOST_LISTEN_SYNC="+testport.Reserve(t), "TRADEPOST_LISTEN_RAFT="+testport.Reserve(t))
	// start returns the first link that the command prints, or "" if it exits without one.
	start := func(args ...string) (link string, stop func()) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		cmd := exec.CommandContext(ctx, args[0], args[1:]...)
		cmd.Dir, cmd.Env, cmd.Stderr = dir, env, t.Output()
		cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
		out, err := cmd.StdoutPipe()
		must(t, cmp.Or(err, cmd.Start()))
		stop = sync.OnceFunc(func() { cancel(); _ = cmd.Wait() })
		t.Cleanup(stop)
		for lines := bufio.NewScanner(out); link == "" && lines.Scan(); {
			link = regexp.MustCompile(`http://\S+`).FindString(lines.Text())
		}
		return link, stop
	}
	use := func(link string, want int) {
		t.Helper()
		_, secret, isSetup := strings.Cut(link, "#setup=")
		body := fmt.Sprintf(`{"secret":%q,"name":"Ana","email":"ana@example.com","password":"ladder quartz violin"}`, secret)
		resp, err := http.Post("http://"+address+"/api/v1/session/setup", "application/json", strings.NewReader(body))
		must(t, err)
		if resp.Body.Close(); !isSetup || resp.StatusCode != want {
			t.Fatalf("%q: %s, want a setup link and %d", link, resp.Status, want)
		}
	}
	if link, _ := start(binary, "serve"); link != "" {
		t.Fatal("serve created a cluster in a missing data directory")
	}
	setup := []string{"make", "-f", makefile, "-o", "build", "setup"}
	lost, stop := start(setup...)
	stop()
	link, stop := start(setup...)
	use(lost, 401)
	use(link, 204)
	stop()
	if link, _ := start(setup...); link != "http://"+address {
		t.Errorf("after the setup: got %q, want the address at which to sign in", link)
	}
}
