package main

import (
	"bufio"
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const readmePath = "../../README.md"

func TestREADME_Length(t *testing.T) {
	t.Parallel()
	if n := bytes.Count(readFile(t, readmePath), []byte("\n")); n > 150 {
		t.Errorf("README.md has %d lines, want at most 150", n)
	}
}

// TestREADME_WalkThrough runs the README's offline walk-through in a shell, exactly as printed, against
// the demo cluster.
func TestREADME_WalkThrough(t *testing.T) {
	if testing.Short() {
		t.Skip("runs the demo cluster in a real process")
	}
	t.Parallel()
	section := docSection(t, readmePath, "Go offline in two minutes")
	_, message, _ := strings.Cut(section, "\n```text\n")
	message, _, found := strings.Cut(message, "\n```")
	if !found {
		t.Fatal("the walk-through does not show the message of the conflict")
	}
	var commands []string
	for line := range strings.Lines(shellBlocks(section)) {
		if !strings.HasPrefix(line, "#") {
			commands = append(commands, strings.TrimSpace(line))
		}
	}
	// The two phone numbers are entered milliseconds apart, so the test accepts either as the winner.
	outputs := [][]string{
		{"cut sydney"},
		{"saved locally"},
		{"account.patch"},
		{"committed", "accepted"},
		{"healed sydney"},
		{"committed", "accepted"},
		{"conflict", "phone", message},
		{"+61 2 5550 1111", "+61 2 5550 2222", "conflict, open", "warm"},
	}
	if len(commands) != len(outputs) {
		t.Fatalf("the walk-through has %d commands, want %d", len(commands), len(outputs))
	}

	shell := startDemo(t)
	// In the web app, the walk-through needs an account that the demo's salesperson can edit.
	wantContains(t, shell(`./tradepost record list account --filter 'name.startsWith("Clarford Fabrication")'`), "Olivia Bennett")
	for i, command := range commands {
		wantContains(t, shell(command), outputs[i]...)
	}
}

// startDemo runs `tradepost dev` until the test ends, with its contexts in a temporary configuration
// directory. It returns a function that runs a shell command in a directory that contains ./tradepost,
// requires it to succeed, and returns its output.
func startDemo(t *testing.T) (shell func(command string) string) {
	t.Helper()
	binary, err := exec.LookPath("tradepost") // TestMain puts the test binary on the PATH under this name
	must(t, err)
	dir := t.TempDir()
	must(t, os.Symlink(binary, filepath.Join(dir, "tradepost")))
	env := slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "TRADEPOST_") })
	env = append(env, "HOME="+dir, "XDG_CONFIG_HOME="+filepath.Join(dir, "config"), "TMPDIR="+dir)

	dev := exec.CommandContext(t.Context(), "./tradepost", "dev", "--http-port", "0")
	dev.Dir, dev.Env, dev.Stderr = dir, env, t.Output()
	dev.Cancel = func() error { return dev.Process.Signal(os.Interrupt) }
	stdout, err := dev.StdoutPipe()
	must(t, err)
	must(t, dev.Start())
	t.Cleanup(func() {
		if err := dev.Wait(); !dev.ProcessState.Success() {
			t.Errorf("tradepost dev: %v", err)
		}
	})
	// The demo prints this line last, after it has loaded the data and added the contexts.
	for lines := bufio.NewScanner(stdout); lines.Text() != "Stop with Ctrl-C."; {
		if !lines.Scan() {
			t.Fatal("tradepost dev exited before it was ready")
		}
	}

	return func(command string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), "sh", "-c", command)
		cmd.Dir, cmd.Env = dir, env
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", command, err, out)
		}
		t.Logf("$ %s\n%s", command, out)
		return string(out)
	}
}
