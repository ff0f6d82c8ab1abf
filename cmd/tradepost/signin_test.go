package main

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

// signIn signs a user in like a browser.
func signIn(t *testing.T, d *desk, proof string) {
	t.Helper()
	resp, err := http.Post(d.url+"/api/v1/session", "application/json", strings.NewReader(proof))
	must(t, err)
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	must(t, err)
	if resp.StatusCode != http.StatusCreated {
		t.Fatalf("sign in: %d %s", resp.StatusCode, answer)
	}
}

// TestSignInLifecycle covers a user from invitation to signing out everywhere. A password is typed or
// piped in, and never passed as an argument.
func TestSignInLife(t *testing.T) {
	d := newDesk(t)
	ok(t, d, "user", "add", "ana@example.com", "--name", "Ana Reis")
	link := strings.TrimSpace(ok(t, d, "user", "invite", "ana@example.com"))
	_, invitation, found := strings.Cut(link, "/signin#invitation=")
	if !found {
		t.Fatalf("link %q", link)
	}
	signIn(t, d, `{"invitation":"`+invitation+`","password":"gravel umbrella sonata"}`)
	wants(t, ok(t, d, "user", "session", "list"), "ana@example.com", "invitation", "127.0.0.1")

	if r := tradepost(t, d, "ladder quartz violin\n", "user", "password", "ana@example.com"); r.code != cli.ExitOK || !strings.Contains(r.stderr, "tokens have ended") {
		t.Fatalf("piped in: exit %d\n%s", r.code, r.stderr)
	}
	signIn(t, d, `{"email":"ana@example.com","password":"ladder quartz violin"}`)
	typed := func(lines ...string) result {
		return runIn(t, d, func(w *cli.World) {
			w.StdinTTY = true
			w.Hidden = func() (string, error) { line := lines[0]; lines = lines[1:]; return line, nil }
		}, "", "user", "password", "ana@example.com")
	}
	if r := typed("marble cactus piano", "marble cactus pianO"); r.code != cli.ExitUsage {
		t.Errorf("mismatched passwords: exit %d\n%s", r.code, r.stderr)
	}
	if r := typed("ana reis", "ana reis"); r.code != cli.ExitUsage || !strings.Contains(r.stderr, "at least 12") {
		t.Errorf("short password: exit %d\n%s", r.code, r.stderr)
	}
	if r := typed("marble cactus piano", "marble cactus piano"); r.code != cli.ExitOK || strings.Contains(r.stderr+r.stdout, "cactus") {
		t.Errorf("typed: exit %d\n%s%s", r.code, r.stdout, r.stderr)
	}
	if r := tradepost(t, d, "", "user", "password", "ana@example.com"); r.code != cli.ExitUsage {
		t.Errorf("empty input: exit %d\n%s", r.code, r.stderr)
	}

	signIn(t, d, `{"email":"ana@example.com","password":"marble cactus piano"}`)
	id := strings.Fields(strings.Split(ok(t, d, "user", "session", "list", "ana@example.com"), "\n")[1])[0]
	ok(t, d, "user", "session", "revoke", id)
	signIn(t, d, `{"email":"ana@example.com","password":"marble cactus piano"}`)
	ok(t, d, "user", "signout", "ana@example.com")
	if out := ok(t, d, "user", "session", "list"); strings.Contains(out, "ana@example.com") {
		t.Errorf("session is still listed after sign-out:\n%s", out)
	}
}
