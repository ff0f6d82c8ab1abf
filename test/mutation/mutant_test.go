package mutation

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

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
		t.Skip("slow: each mutant is a build")
	}
	for _, m := range Mutants {
		t.Run(strings.ReplaceAll(m.Name, " ", "_"), func(t *testing.T) {
			start := time.Now()
			result, out, err := m.Run(t.Context(), repoRoot(t), t.TempDir())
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

// TestMutants_SnippetsExist is a fast check that shows which mutants need updating after a code change.
func TestMutants_SnippetsExist(t *testing.T) {
	names := map[string]bool{}
	for _, m := range Mutants {
		if _, err := m.overlay(repoRoot(t), t.TempDir()); err != nil {
			t.Errorf("%s: %v", m.Name, err)
		}
		if names[m.Name] || m.Old == m.New {
			t.Errorf("%s: duplicate name, or the mutant changes nothing", m.Name)
		}
		names[m.Name] = true
	}
}

func TestTable_IsInTheDocumentation(t *testing.T) {
	page, err := os.ReadFile(filepath.Join(repoRoot(t), "docs", "internals", "testing.md"))
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(page), Table()) {
		t.Errorf("docs/internals/testing.md is out of date; it must contain this table:\n%s", Table())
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
