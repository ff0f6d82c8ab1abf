package mutation

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"slices"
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

	Fault        string // a verb of the simulator that exposes the bug; a search skips the seeds without it
	NotSimulated string // why the simulator cannot find this mutant of the core
}

// core lists the path prefixes of the replication core.
var core = []string{"crm/decide/", "crm/invariant/", "crm/stamp.go", "master/", "replica/"}

// Simulated reports whether random seeds of the simulator must find the mutant.
func (m Mutant) Simulated() bool {
	inCore := slices.ContainsFunc(core, func(prefix string) bool { return strings.HasPrefix(m.File, prefix) })
	return inCore && m.NotSimulated == ""
}

// Table returns the Markdown table of mutants that docs/internals/testing.md contains.
func Table() string {
	var b strings.Builder
	b.WriteString("| Mutant | File | Test that must fail | Random seeds must find it |\n|---|---|---|---|\n")
	for _, m := range Mutants {
		simulated := "No"
		if m.Simulated() {
			simulated = "Yes"
		} else if m.NotSimulated != "" {
			simulated += ": " + m.NotSimulated
		}
		fmt.Fprintf(&b, "| %s | `%s` | `%s` in `%s` | %s |\n", m.Name, m.File, m.Test, m.Package, simulated)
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

// classify interprets the output of a test binary. A panic counts as a test failure. A timeout does not,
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
	errNoRun    = errors.New("there is no such test")
)
