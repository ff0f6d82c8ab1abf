package main

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

// signIn signs a user in like a browser.
func signIn(t *testing.T, d *testNode, credentials string) {
	t.Helper()
	resp, err := http.Post(d.url+"/api/v1/session", "application/json", strings.NewReader(credentials))
	must(t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	must(t, err)
	if resp.StatusCode != http.StatusCreated {
		t.Fatalf("sign in: %d %s", resp.StatusCode, body)
	}
}

// TestSignInLifecycle covers a user from invitation to signing out everywhere. A password is typed or
// piped in, and never passed as an argument.
func TestSignInLifecycle(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	mustRun(t, d, "user", "add", "ana@example.com", "--name", "Ana Reis")
	link := strings.TrimSpace(mustRun(t, d, "user", "invite", "ana@example.com"))
	_, invitation, found := strings.Cut(link, "/signin#invitation=")
	if !found {
		t.Fatalf("link %q contains no invitation", link)
	}
	signIn(t, d, `{"invitation":"`+invitation+`","password":"gravel umbrella sonata"}`)
	wantContains(t, mustRun(t, d, "user", "sessions"), "ana@example.com", "invitation", "127.0.0.1")

	r := tradepost(t, d, "ladder quartz violin\n", "user", "password", "ana@example.com")
	if r.code != cli.ExitOK || !strings.Contains(r.stderr, "tokens were revoked") {
		t.Fatalf("password from standard input: exit %d\n%s", r.code, r.stderr)
	}
	signIn(t, d, `{"email":"ana@example.com","password":"ladder quartz violin"}`)
	typePasswords := func(lines ...string) result {
		return runWithProcess(t, d, func(w *cli.Process) {
			w.StdinTTY = true
			w.ReadPassword = func() (string, error) { line := lines[0]; lines = lines[1:]; return line, nil }
		}, "", "user", "password", "ana@example.com")
	}
	if r := typePasswords("marble cactus piano", "marble cactus pianO"); r.code != cli.ExitUsage {
		t.Errorf("mismatched passwords: exit %d\n%s", r.code, r.stderr)
	}
	if r := typePasswords("ana reis", "ana reis"); r.code != cli.ExitUsage || !strings.Contains(r.stderr, "at least 12") {
		t.Errorf("short password: exit %d\n%s", r.code, r.stderr)
	}
	if r := typePasswords("marble cactus piano", "marble cactus piano"); r.code != cli.ExitOK || strings.Contains(r.stderr+r.stdout, "cactus") {
		t.Errorf("password typed at a terminal: exit %d\n%s%s", r.code, r.stdout, r.stderr)
	}
	if r := tradepost(t, d, "", "user", "password", "ana@example.com"); r.code != cli.ExitUsage {
		t.Errorf("empty input: exit %d\n%s", r.code, r.stderr)
	}

	signIn(t, d, `{"email":"ana@example.com","password":"marble cactus piano"}`)
	id := strings.Fields(strings.Split(mustRun(t, d, "user", "sessions", "ana@example.com"), "\n")[1])[0]
	mustRun(t, d, "user", "revoke", id)
	signIn(t, d, `{"email":"ana@example.com","password":"marble cactus piano"}`)
	mustRun(t, d, "user", "signout", "ana@example.com")
	if out := mustRun(t, d, "user", "sessions"); strings.Contains(out, "ana@example.com") {
		t.Errorf("session is still listed after sign-out:\n%s", out)
	}
}
