package main

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/internal/contexts"
)

// runWithEnv runs a command line with only the given environment variables.
func runWithEnv(t *testing.T, env map[string]string, args ...string) result {
	t.Helper()
	return runWithProcess(t, nil, func(w *cli.Process) {
		w.LookupEnv = func(name string) (string, bool) { v, ok := env[name]; return v, ok }
	}, "", args...)
}

func TestContext_Precedence(t *testing.T) {
	t.Chdir(t.TempDir())
	requests := make(chan string, 16)
	startNode := func(name string) string {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			requests <- name + " " + strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
			w.Header().Set("Content-Type", "application/json")
			_, _ = w.Write([]byte(`{"items":[]}`))
		}))
		t.Cleanup(s.Close)
		must(t, os.WriteFile(name+".token", []byte(name+"-token\n"), 0o600))
		return s.URL
	}
	a, b, other := startNode("a"), startNode("b"), startNode("other")
	must(t, os.Mkdir("data", 0o700))
	must(t, os.WriteFile("data/admin.token", []byte("local-token\n"), 0o600))
	must(t, os.WriteFile("node.yaml", []byte("dir: data\nlisten: {http: '"+strings.TrimPrefix(other, "http://")+"'}\n"), 0o600))
	run := func(variable, line string) {
		t.Helper()
		name, value, _ := strings.Cut(variable, "=")
		if r := runWithEnv(t, map[string]string{contexts.PathEnvVar: "contexts.yaml", name: value}, strings.Fields(line)...); r.code != cli.ExitOK {
			t.Fatalf("%s %s: exit %d\n%s", variable, line, r.code, r.stderr)
		}
	}
	run("", "context add a --use --token-file a.token --addr "+a)
	run("", "context add b --token-file b.token --addr "+b)
	for _, c := range []struct{ variable, flags, want string }{
		{"", "", "a a-token"},
		{"", "--context b", "b b-token"},
		{"", "--addr " + a + "/", "a a-token"},
		{"", "--addr " + other, "other "},
		{"", "--context b --addr " + other, "other "},
		{"", "--token-file b.token", "a b-token"},
		{"TRADEPOST_CONTEXT=b", "", "b b-token"},
		{"TRADEPOST_CONTEXT=b", "--context a", "a a-token"},
		{"TRADEPOST_ADDR=" + other, "", "other "},
		{"TRADEPOST_ADDR=" + other, "--context b", "b b-token"},
		{"TRADEPOST_TOKEN_FILE=other.token", "--context b", "b b-token"},
		{"TRADEPOST_CONFIG=node.yaml", "", "other local-token"},
		{"TRADEPOST_CONFIG=node.yaml", "--context b", "b b-token"},
	} {
		run(c.variable, "node list "+c.flags)
		if got := <-requests; got != c.want {
			t.Errorf("%s %s: node and token are %q, want %q", c.variable, c.flags, got, c.want)
		}
	}
}

func TestContext_Commands(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "tradepost", "contexts.yaml")
	for _, step := range []struct {
		line string
		exit int
		want string
	}{
		{"context add a", cli.ExitUsage, "--addr"},
		{"context add a --addr ftp://a", cli.ExitUsage, "HTTP or HTTPS"},
		{"context add a/b --addr a:1", cli.ExitUsage, "context name"},
		{"context add a --addr a:1 --token-file missing", cli.ExitUsage, "missing"},
		{"context add a --addr a:1", cli.ExitOK, "added"},
		{"context add a --addr a:2", cli.ExitFailed, "already exists"},
		{"context use b", cli.ExitFailed, "no such context"},
		{"status --context b", cli.ExitFailed, "no such context"},
		{"context use a", cli.ExitOK, "switched"},
		{"context list", cli.ExitOK, "*        a     http://a:1"},
		{"context remove a", cli.ExitOK, "removed"},
		{"context remove a", cli.ExitFailed, "no such context"},
	} {
		r := runWithEnv(t, map[string]string{contexts.PathEnvVar: path}, strings.Fields(step.line)...)
		if r.code != step.exit || !strings.Contains(r.stdout+r.stderr, step.want) {
			t.Errorf("%s: exit %d, want %d and %q\n%s%s", step.line, r.code, step.exit, step.want, r.stdout, r.stderr)
		}
	}
	f, err := contexts.Load(path)
	must(t, err)
	info, err := os.Stat(path)
	must(t, err)
	if f.Current != "" || len(f.Contexts) != 0 || info.Mode().Perm() != 0o600 {
		t.Errorf("file has %+v and mode %v, want no contexts and mode 0600", f, info.Mode())
	}
}

func TestDataDir_RemembersAddresses(t *testing.T) {
	t.Chdir(t.TempDir())
	mustRun(t, nil, "init", "--site", "hq", "--dir", "hq", "--http", "10.0.0.1:1", "--behind-proxy", "--sync", "10.0.0.1:2")
	must(t, os.WriteFile("node.yaml", []byte("dir: hq\nlisten: {http: '127.0.0.1:3'}\n"), 0o600))
	show := func(env map[string]string, flags ...string) string {
		r := runWithEnv(t, env, append([]string{"node", "config", "show", "--origin"}, flags...)...)
		return strings.Join(strings.Fields(r.stdout+r.stderr), " ")
	}
	wantContains(t, show(nil, "--dir", "hq"), "listen.http hq/tradepost.yaml:6 10.0.0.1:1", "behind_proxy hq/tradepost.yaml:7 true")
	wantContains(t, show(map[string]string{"TRADEPOST_DIR": "hq", "TRADEPOST_LISTEN_SYNC": "10.0.0.1:5"}), "$TRADEPOST_LISTEN_SYNC 10.0.0.1:5")
	wantContains(t, show(map[string]string{"TRADEPOST_CONFIG": "node.yaml"}),
		"listen.http node.yaml:2 127.0.0.1:3", "listen.sync hq/tradepost.yaml:5 10.0.0.1:2")
}
