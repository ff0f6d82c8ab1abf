package e2e

import (
	"bufio"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// TestPlugin_Guide runs the shell blocks of the guide, exactly as printed, without access to a Go module proxy.
func TestPlugin_Guide(t *testing.T) {
	guide, err := os.ReadFile("../../docs/api/plugins.md")
	must(t, err)
	blocks := regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(string(guide), -1)
	outputs := [][]string{{"ok   50 units get 10%"}, {"enabled"}, {"cut sydney", "saved locally", "90.00"}, {"healed sydney"}}
	if len(blocks) != len(outputs) {
		t.Fatalf("the guide has %d shell blocks, want %d", len(blocks), len(outputs))
	}
	run := startDevShell(t)
	for i, block := range blocks {
		run(block[1], outputs[i]...)
	}
	run(`tradepost --context sydney record create account name=Later --wait committed --timeout 1m
tradepost --context m1 record create account name="m1 has caught up"
tradepost --context m1 record list order --filter 'external_id == "FIRST"' --fields total`, "90.00")

	run(`tradepost plugin new vat --example vat
echo '- {name: wrong, get: account, want: {name: Other}}' >> vat/tests.yaml
! tradepost plugin test vat --interpreter`, "ok   the number can be cleared", `name is "Acme", want "Other"`)
}

// startDevShell runs `tradepost dev` until the test ends. It returns a function that runs a shell script, which must
// succeed and print every text in want.
func startDevShell(t *testing.T) func(script string, want ...string) {
	bin, err := sharedBinary()
	must(t, err)
	dir := t.TempDir()
	must(t, os.Symlink(bin, filepath.Join(dir, "tradepost")))
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Minute)
	t.Cleanup(cancel)
	shell := func(script string) *exec.Cmd {
		cmd := exec.CommandContext(ctx, "sh", "-ec", script)
		env := slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "TRADEPOST_") })
		cmd.Dir, cmd.Env = dir, append(env, "PATH="+dir+":"+os.Getenv("PATH"), "XDG_CONFIG_HOME="+filepath.Join(dir, "config"), "TMPDIR="+dir, "GOPROXY=off")
		return cmd
	}
	dev := shell("exec tradepost dev --http-port 0 --sites 1 --accounts 3")
	dev.Stderr = t.Output()
	stdout, err := dev.StdoutPipe()
	must(t, err)
	must(t, dev.Start())
	t.Cleanup(func() { _ = dev.Wait() }) // the context kills it
	for lines := bufio.NewScanner(stdout); lines.Text() != "Stop with Ctrl-C."; {
		if !lines.Scan() {
			t.Fatal("tradepost dev exited before it was ready")
		}
	}
	return func(script string, want ...string) {
		t.Helper()
		out, err := shell(script).CombinedOutput()
		t.Logf("%s\n%s", script, out)
		if err != nil || slices.ContainsFunc(want, func(text string) bool { return !strings.Contains(string(out), text) }) {
			t.Fatalf("error %v, want the output %q", err, want)
		}
	}
}
