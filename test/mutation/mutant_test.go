package mutation

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"
	"time"
)

var (
	maxSeeds = flag.Int("max-seeds", 300, "number of seeds within which the simulator must find each mutant")
	update   = flag.Bool("update", false, "rewrite the table of mutants in the documentation")
)

func mustBuild(t *testing.T, root string, mutants []Mutant) *Build {
	t.Helper()
	build, err := NewBuild(root, t.TempDir(), mutants)
	if err != nil {
		t.Fatal(err)
	}
	return build
}

func repoRoot(t *testing.T) string {
	t.Helper()
	dir, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// TestMutants runs every mutant in the table in docs/internals/testing.md, and prints one line for each.
func TestMutants(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: builds and runs other tests")
	}
	build := mustBuild(t, repoRoot(t), Mutants)
	for _, m := range Mutants {
		t.Run(strings.ReplaceAll(m.Name, " ", "_"), func(t *testing.T) {
			start := time.Now()
			result, out, err := build.Run(t.Context(), m)
			if err != nil {
				t.Fatal(err)
			}
			fmt.Printf("mutant  %-44s %-8s by %s of %s in %.1f s\n", m.Name, result, m.Test, m.Package, time.Since(start).Seconds())
			switch result {
			case Survived:
				t.Errorf("%s does not detect the mutant:\n%s", m.Test, out)
			case Skipped:
				t.Skipf("%s cannot run here:\n%s", m.Test, out)
			}
		})
	}
}

// TestMutants_FoundByRandomSeeds prints how many seeds, counted from 1, each mutant of the core needs.
func TestMutants_FoundByRandomSeeds(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: builds and runs the simulator")
	}
	build, passes := mustBuild(t, repoRoot(t), Mutants), map[int]bool{}
	for _, m := range Mutants {
		if !m.Simulated() {
			continue
		}
		t.Run(m.Name, func(t *testing.T) {
			seed, failure, err := build.Search(t.Context(), m, 1, *maxSeeds)
			if err != nil {
				t.Fatal(err)
			}
			if seed == 0 {
				t.Fatalf("the mutant survives %d seeds; strengthen a check or the generator", *maxSeeds)
			}
			fmt.Printf("mutant  %-48s needs %3d seeds: %.100s\n", m.Name, seed, failure)
			if passes[seed] {
				return
			}
			if _, failure, err := build.Search(t.Context(), Mutant{}, seed, seed); failure != "" || err != nil {
				t.Fatalf("seed %d also fails without the mutant: %s %v", seed, failure, err)
			}
			passes[seed] = true
		})
	}
}

func TestBuild_RunsOnlyTheSelectedMutant(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: builds a test")
	}
	root := t.TempDir()
	err := os.CopyFS(root, fstest.MapFS{
		"go.mod":      {Data: []byte("module example")},
		"p/p.go":      {Data: []byte("package p; func add(a, b int) (sum int) { sum = a + b; return }")},
		"p/p_test.go": {Data: []byte(`package p; import "testing"; func TestAdd(t *testing.T) { if add(2, 2) != 4 { t.Fail() } }`)},
	})
	if err != nil {
		t.Fatal(err)
	}
	mutants := []Mutant{
		{Name: "minus", File: "p/p.go", Package: "p", Test: "TestAdd", Old: "a + b", New: "a - b"},
		{Name: "times", File: "p/p.go", Package: "p", Test: "TestAdd", Old: "a + b", New: "a * b"},
	}
	build := mustBuild(t, root, mutants)
	for i, want := range []Result{Caught, Survived} {
		if got, out, err := build.Run(t.Context(), mutants[i]); got != want || err != nil {
			t.Errorf("%s: got %v, %v, want %v\n%s", mutants[i].Name, got, err, want, out)
		}
	}
}

// TestMutants_SnippetsExist is a fast check that shows which mutants need updating after a code change.
func TestMutants_SnippetsExist(t *testing.T) {
	mustBuild(t, repoRoot(t), Mutants)
	names := map[string]bool{}
	for _, m := range Mutants {
		if names[m.Name] || m.Old == m.New {
			t.Errorf("%s: duplicate name, or the mutant changes nothing", m.Name)
		}
		names[m.Name] = true
	}
}

func TestTable_IsInTheDocumentation(t *testing.T) {
	path := filepath.Join(repoRoot(t), "docs", "internals", "testing.md")
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	got := regexp.MustCompile(`\| Mutant \| File .*\n(\|.*\n)*`).FindString(string(page))
	if *update {
		if err := os.WriteFile(path, []byte(strings.Replace(string(page), got, Table(), 1)), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if got != Table() {
		t.Errorf("%s is out of date; run this test with -update", path)
	}
}

func TestMutant_Classify(t *testing.T) {
	m := Mutant{Name: "x", Test: "TestX"}
	errExit := errors.New("exit status 1")
	for _, c := range []struct {
		out     string
		err     error
		want    Result
		wantErr bool
	}{
		{"=== RUN   TestX\n--- FAIL: TestX (0.00s)\n", errExit, Caught, false},
		{"=== RUN   TestX\npanic: boom\n", errExit, Caught, false},
		{"=== RUN   TestX\npanic: test timed out after 2m0s\n", errExit, 0, true},
		{"=== RUN   TestX\n--- PASS: TestX (0.00s)\n", nil, Survived, false},
		{"=== RUN   TestX\n    x_test.go:1: no /dev/fuse\n--- SKIP: TestX (0.00s)\n", nil, Skipped, false},
		{"x.go:3: syntax error\nFAIL\n", errExit, 0, true},
		{"testing: warning: no tests to run\n", nil, 0, true},
	} {
		got, err := m.classify([]byte(c.out), c.err)
		if got != c.want || (err != nil) != c.wantErr {
			t.Errorf("classify(%q) = %v, %v, want %v, error: %v", c.out, got, err, c.want, c.wantErr)
		}
	}
}
