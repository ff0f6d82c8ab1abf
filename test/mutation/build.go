package mutation

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
)

// A Build holds test binaries that contain all mutants. It compiles each package's binary on first use, and is not
// safe for concurrent use.
type Build struct {
	root, dir string
	env       []string
}

// NewBuild prepares a build of the module at root, with its files in dir. Both paths must be absolute. It fails if a
// mutant no longer matches the source.
func NewBuild(root, dir string, mutants []Mutant) (*Build, error) {
	overlay, err := writeOverlay(root, dir, mutants)
	if err != nil {
		return nil, err
	}
	flags, err := exec.Command("go", "env", "GOFLAGS").Output()
	if err != nil {
		return nil, fmt.Errorf("read GOFLAGS: %w", err)
	}
	// GOFLAGS also applies to a binary that a test builds. A prebuilt binary would not contain the mutants.
	env := []string{"GOFLAGS=" + strings.TrimSpace(string(flags)) + " -overlay=" + overlay, "TRADEPOST_TEST_BINARY="}
	return &Build{root, dir, env}, nil
}

// compile returns the path of a package's test binary.
func (b *Build) compile(ctx context.Context, pkg string) (string, error) {
	binary := filepath.Join(b.dir, strings.ReplaceAll(pkg, "/", "-")+".test")
	if _, err := os.Stat(binary); err == nil {
		return binary, nil
	}
	cmd := exec.CommandContext(ctx, "go", "test", "-vet=off", "-c", "-o", binary, "./"+pkg)
	cmd.Dir = b.root
	cmd.Env = append(cmd.Environ(), b.env...)
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("compile %s with the mutants: %w\n%s", pkg, err, out)
	}
	return binary, nil
}

// Run runs the mutant's test with the mutant selected, and returns the result and the test's output. An error means
// that the run was inconclusive: the mutants do not compile, or the test does not exist or timed out.
func (b *Build) Run(ctx context.Context, m Mutant) (result Result, output string, err error) {
	binary, err := b.compile(ctx, m.Package)
	if err != nil {
		return Survived, "", err
	}
	args := []string{"-test.v", "-test.failfast", "-test.timeout=10m", "-test.run=^" + m.Test + "$"}
	cmd := exec.CommandContext(ctx, binary, append(args, strings.Fields(m.Args)...)...)
	cmd.Dir = filepath.Join(b.root, m.Package)
	cmd.Env = append(append(cmd.Environ(), b.env...), selector+"="+m.Name)
	out, err := cmd.CombinedOutput()
	result, err = m.classify(out, err)
	return result, string(out), err
}

var firstFailure = regexp.MustCompile(`first failing seed: (\d+): (.*)`)

// Search plays the simulator's seeds from first to last with the mutant selected, or with none if m is zero. It
// returns the first seed that fails and the first line of its failure, or 0 if all pass.
func (b *Build) Search(ctx context.Context, m Mutant, first, last int) (seed int, failure string, err error) {
	m.Package, m.Test = "test/sim", "TestFirstFailure"
	m.Args = fmt.Sprintf("-search -seed=%d -seeds=%d -with=%s", first, last-first+1, m.Fault)
	result, out, err := b.Run(ctx, m)
	if err != nil || result == Survived {
		return 0, "", err
	}
	match := firstFailure.FindStringSubmatch(out)
	if match == nil {
		return 0, "", fmt.Errorf("mutant %q: the simulator names no failing seed:\n%s", m.Name, out)
	}
	seed, err = strconv.Atoi(match[1])
	return seed, match[2], err
}
