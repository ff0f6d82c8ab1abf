package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/debugbundle"
	"github.com/tradepost-crm/tradepost/server/servertest"
	"github.com/tradepost-crm/tradepost/test/leakscan"
)

// TestOperator checks the JSON output of masterOnlyCommands, and TestEveryListHasJSON checks the rest.
var masterOnlyCommands = []string{
	"operator autopilot",

	"operator recovery list",
	"operator upgrade status",
	"export mirror status",
}

// startSingleMaster runs a single-master cluster on the real clock, and also returns its data directory.
func startSingleMaster(t *testing.T) (*testNode, string) {
	t.Helper()
	n := servertest.NewMaster(t, func(s *config.Settings, _ *config.Env) { s.City = "Amsterdam" })
	return targetOf(n), n.Settings.Dir
}

func TestOperator(t *testing.T) {
	t.Parallel()
	d, dir := startSingleMaster(t)
	for _, line := range masterOnlyCommands {
		wantContains(t, mustRun(t, d, strings.Fields(line+" -o json")...), `"schema_version": 1`)
	}
	for _, step := range []struct {
		line string
		exit int
		want string
	}{
		{"node list --detailed-exitcode", cli.ExitOK, "1 of 1 voter in sync, failure tolerance 0"},
		{"operator autopilot --stabilization 42s", cli.ExitOK, "42s"},
		{"operator autopilot --max-trailing 777", cli.ExitOK, "42s"},
		{"operator autopilot --min-quorum 1", cli.ExitUsage, "min_quorum"},
		{"operator autopilot", cli.ExitOK, "777"},
		{"node promote 1", cli.ExitOK, "promoted"},
		{"node demote 1 --yes", cli.ExitFailed, "lose their quorum"},
		{"node demote 7", cli.ExitFailed, "no such node"},
		{"operator upgrade hold", cli.ExitOK, "held"},
		{"operator upgrade status", cli.ExitOK, "yes"},
		{"operator upgrade hold --release --yes", cli.ExitOK, "not held"},
		{"operator upgrade rollback", cli.ExitFailed, "the upgrade is finalized"},
		{"operator upgrade finalize -o json", cli.ExitOK, `"held": false`},
		{"operator raft recover", cli.ExitUsage, "two clusters"},
	} {
		if r := tradepost(t, d, "", strings.Fields(step.line)...); r.code != step.exit || !strings.Contains(r.stdout+r.stderr, step.want) {
			t.Errorf("%s: want exit %d and %q, got %+v", step.line, step.exit, step.want, r)
		}
	}
	mustRun(t, d, "operator", "key", "rotate")
	wantContains(t, mustRun(t, d, "operator", "key", "status"), "primary", "installed")
	if first, second := mustRun(t, d, "operator", "cert", "rotate"), mustRun(t, d, "operator", "cert", "rotate"); first == second {
		t.Errorf("two rotations gave the same certificate:\n%s", first)
	}
	t.Run("debug", func(t *testing.T) { checkDebugBundleHasNoSecrets(t, d, dir) })
}

// checkDebugBundleHasNoSecrets stores secrets and personal data throughout a node and checks that none
// appear in its debug bundle.
func checkDebugBundleHasNoSecrets(t *testing.T, d *testNode, dir string) {
	canaries := []string{"Canary Customer", "canary.user@example.com", "canary-mail-login", "canary-mail-password", "canarysearched"}
	mustRun(t, d, "record", "create", "account", "name="+canaries[0])
	mustRun(t, d, "record", "create", "user", "name=Bird", "email="+canaries[1])
	mustRun(t, d, "record", "search", canaries[4])
	password, config, bundle := filepath.Join(dir, "mail.password"), filepath.Join(dir, "tradepost.yaml"), filepath.Join(t.TempDir(), "debug.tar.gz")
	must(t, os.WriteFile(password, []byte(canaries[3]), 0o600))
	const settings = "dir: %s\ncity: Allowedville\nurl: https://hq.example.com\n" +
		"host:\n  mail: {server: 'mail.example.com:587', from: %s, user: %s, password_file: %s}\n"
	must(t, os.WriteFile(config, fmt.Appendf(nil, settings, dir, canaries[1], canaries[2], password), 0o600))
	canaries = append(canaries, strings.TrimSpace(string(readFile(t, d.tokenFile))), auth.TrimJoinCommand(mustRun(t, d, "node", "add", "hq")))
	for _, key := range []string{"ca.key", "node.key"} {
		canaries = append(canaries, strings.Split(string(readFile(t, filepath.Join(dir, key))), "\n")[2])
	}
	mustRun(t, d, "operator", "debug", "--config", config, "--out", bundle, "--duration", "10ms")

	files, m := unpackBundle(t, bundle)
	for _, f := range m.Files {
		if f.ErrorCode != "" || f.SHA256 != fmt.Sprintf("%x", sha256.Sum256(readFile(t, filepath.Join(files, filepath.Base(f.Name))))) {
			t.Errorf("manifest entry is missing or has the wrong checksum: %+v", f)
		}
	}
	if !slices.ContainsFunc(m.Files, func(f debugbundle.File) bool { return slices.Contains(f.Redacted, "host.mail.user") }) {
		t.Errorf("the manifest does not list the redacted field: %+v", m)
	}
	// These strings must be found, which proves that the scan covers documents, metrics and compressed
	// profiles.
	allowed := []string{"Allowedville", "tradepost_autopilot_healthy 1", "commitLoop"}
	for _, text := range slices.Concat(canaries, allowed) {
		report, err := leakscan.NewSearch(text).ScanDirs(files)
		if err != nil || report.Files != len(m.Files)+1 || (len(report.Found) > 0) != slices.Contains(allowed, text) {
			t.Errorf("search for %q: %+v, %v", text, report, err)
		}
	}

	mustRun(t, d, "operator", "debug", "--config", config, "--out", bundle, "--addr", "127.0.0.1:1")
	_, m = unpackBundle(t, bundle)
	for _, f := range m.Files {
		if (f.ErrorCode != "") != strings.HasPrefix(f.Name, "node/") {
			t.Errorf("bundle of an unreachable node: %+v", f)
		}
	}
}

// unpackBundle extracts a bundle into a flat directory and returns it with the manifest.
func unpackBundle(t *testing.T, name string) (dir string, m debugbundle.Manifest) {
	t.Helper()
	z, err := gzip.NewReader(bytes.NewReader(readFile(t, name)))
	must(t, err)
	dir = t.TempDir()
	archive := tar.NewReader(z)
	for h, err := archive.Next(); err != io.EOF; h, err = archive.Next() {
		must(t, err)
		b, err := io.ReadAll(archive)
		must(t, errors.Join(err, os.WriteFile(filepath.Join(dir, filepath.Base(h.Name)), b, 0o600)))
	}
	must(t, json.Unmarshal(readFile(t, filepath.Join(dir, "manifest.json")), &m))
	return dir, m
}
