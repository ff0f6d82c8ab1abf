package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/server/servertest"
	"github.com/tradepost-crm/tradepost/server/webcert"
)

func wantRun(t *testing.T, env map[string]string, wantErr string, args ...string) {
	t.Helper()
	if r := runWithEnv(t, env, args...); (r.code == 0) != (wantErr == "") || !strings.Contains(r.stderr, wantErr) {
		t.Errorf("%v: got %+v, want the error %q", args, r, wantErr)
	}
}

func TestHTTPS_LocalNodeNeedsNoDNSOrCertificate(t *testing.T) {
	t.Parallel()
	public := servertest.InitMaster(t, servertest.WithHTTPS("hq1.example.com"))
	private := servertest.InitMaster(t, servertest.WithHTTPS("hq1.crm.internal"))
	env := map[string]string{}
	for _, n := range []*servertest.Node{private, public} {
		env["TRADEPOST_DIR"] = n.Settings.Dir
		wantRun(t, env, "", "record", "list", "account")
	}
	wantRun(t, env, "no certificate for this name yet", "node", "list", "--addr", public.Client.BaseURL)
	wantRun(t, env, "use the node's own URL", "node", "list", "--addr", private.Client.BaseURL)
	must(t, os.Rename(webcert.LocalFile(private.Settings.Dir), webcert.LocalFile(public.Settings.Dir)))
	wantRun(t, env, "another server is using the port", "node", "list")
}

func TestHTTPS_ContextStoresACA(t *testing.T) {
	t.Parallel()
	n, dir := servertest.NewMaster(t, servertest.WithHTTPS("hq.localhost")), t.TempDir()
	ca, err := n.Client.Diagnostics().WebCA(t.Context())
	must(t, err)
	caFile, tokenFile := filepath.Join(dir, "web-ca.crt"), n.Settings.Path("admin.token")
	must(t, os.WriteFile(caFile, ca, 0o600))
	env := map[string]string{"TRADEPOST_CONTEXTS_FILE": filepath.Join(dir, "contexts.yaml")}
	addr, token := "--addr="+n.Settings.URL, "--token-file="+tokenFile
	wantRun(t, env, "pass it with --ca-file", "record", "list", "account", addr, token)
	wantRun(t, env, "pass it with --ca-file", "record", "create", "account", "name=Acme", addr, token)
	wantRun(t, env, "", "record", "list", "account", addr, token, "--ca-file", caFile)
	wantRun(t, env, "not a PEM certificate", "context", "add", "hq", addr, token, "--ca-file", tokenFile)
	wantRun(t, env, "", "context", "add", "hq", addr, token, "--ca-file", caFile, "--use")
	wantRun(t, env, "", "record", "list", "account")
}
