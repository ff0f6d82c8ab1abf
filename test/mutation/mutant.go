package mutation

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
)

// A Mutant is an injected bug and the test that must detect it.
type Mutant struct {
	Name    string
	File    string // relative to the repository root
	Old     string // the snippet to replace; must occur exactly once in the file
	New     string // the replacement
	Package string // the test's package, relative to the repository root
	Test    string // name of the test
	Args    string // arguments for the test binary, separated by spaces
}

// Table returns the Markdown table of mutants that docs/internals/testing.md contains.
func Table() string {
	var b strings.Builder
	b.WriteString("| Mutant | File | Test that must fail |\n|---|---|---|\n")
	for _, m := range Mutants {
		fmt.Fprintf(&b, "| %s | `%s` | `%s` in `%s` |\n", m.Name, m.File, m.Test, m.Package)
	}
	return b.String()
}

// A Result is the outcome of running a mutant's test.
type Result int

// The possible results.
const (
	Survived Result = iota // the test passed, so it does not detect this bug
	Caught                 // the test failed, as it should
	Skipped                // the test cannot run on this machine; the output says why
)

var resultNames = [...]string{"survived", "caught", "skipped"}

// String returns the result as one word.
func (result Result) String() string { return resultNames[result] }

// testTimeout is the time limit for a mutant's test.
const testTimeout = "120s"

// Run builds the test with the mutant applied, runs it, and returns the result and the test's output. It
// writes temporary files to dir. An error means that the run was inconclusive: the snippet was not found,
// the mutant does not compile, or the test timed out.
func (m Mutant) Run(ctx context.Context, root, dir string) (result Result, output string, err error) {
	overlay, err := m.overlay(root, dir)
	if err != nil {
		return Survived, "", fmt.Errorf("mutant %q: %w", m.Name, err)
	}
	args := []string{"test", "-vet=off", "-count=1", "-timeout", testTimeout, "-v", "-run", "^" + m.Test + "$", "./" + m.Package}
	if m.Args != "" {
		args = append(append(args, "-args"), strings.Fields(m.Args)...)
	}
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Dir = root
	// Pass the overlay in GOFLAGS so that it also applies to a binary that the test builds. Clear
	// TRADEPOST_TEST_BINARY, because a prebuilt binary would not contain the mutant.
	cmd.Env = append(os.Environ(), "GOFLAGS="+os.Getenv("GOFLAGS")+" -overlay="+overlay, "TRADEPOST_TEST_BINARY=")
	out, err := cmd.CombinedOutput()
	result, err = m.classify(out, err)
	return result, string(out), err
}

// classify interprets the output of `go test`. A panic counts as a test failure. A timeout does not,
// because a busy machine can also cause one: the test must report the bug explicitly.
func (m Mutant) classify(out []byte, runErr error) (Result, error) {
	started := bytes.Contains(out, []byte("=== RUN   "+m.Test+"\n"))
	switch {
	case !started:
		return Survived, fmt.Errorf("mutant %q: %s of %s did not run: %w\n%s", m.Name, m.Test, m.Package, errors.Join(runErr, errNoRun), out)
	case bytes.Contains(out, []byte("panic: test timed out")):
		return Survived, fmt.Errorf("mutant %q: %s of %s timed out\n%s", m.Name, m.Test, m.Package, out)
	case runErr != nil:
		return Caught, nil
	case skipPattern.Match(out):
		return Skipped, nil
	}
	return Survived, nil
}

var (
	skipPattern = regexp.MustCompile(`(?m)^--- SKIP: `)
	errNoRun    = errors.New("the mutant does not compile, or there is no such test")
)

// overlay writes the mutated source file and an overlay file that substitutes it for the original. It
// returns the overlay file's path.
func (m Mutant) overlay(root, dir string) (string, error) {
	path := filepath.Join(root, filepath.FromSlash(m.File))
	source, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	if n := strings.Count(string(source), m.Old); n != 1 {
		return "", fmt.Errorf("%s contains the snippet %d times, want 1: update the mutant to match the source\n%s", m.File, n, m.Old)
	}
	mutated := filepath.Join(dir, "mutant.go")
	if err := os.WriteFile(mutated, []byte(strings.Replace(string(source), m.Old, m.New, 1)), 0o600); err != nil {
		return "", err
	}
	list, err := json.Marshal(map[string]map[string]string{"Replace": {path: mutated}})
	if err != nil {
		return "", err
	}
	name := filepath.Join(dir, "overlay.json")
	return name, os.WriteFile(name, list, 0o600)
}
