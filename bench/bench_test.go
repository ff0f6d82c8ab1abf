package main

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"
)

func TestMain(m *testing.M) {
	if runIfChild(os.Args) {
		return
	}
	os.Exit(m.Run())
}

// emptyRepository returns a directory with the files that publish updates.
func emptyRepository(t *testing.T) string {
	root := t.TempDir()
	files := fstest.MapFS{resultsDir: {Mode: fs.ModeDir}}
	for _, e := range excerpts {
		files[e.file] = &fstest.MapFile{Data: []byte("before\n" + excerptStart + "old\n" + excerptEnd + "after\n")}
	}
	if err := os.CopyFS(root, files); err != nil {
		t.Fatal(err)
	}
	return root
}

func readFile(t *testing.T, path ...string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(path...))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// TestQuick runs each section on tiny data. It checks query results and quoted figures, but not timings.
func TestQuick(t *testing.T) {
	for _, s := range sections {
		if s.name == planning.name { // needs data that is not in the repository
			continue
		}
		t.Run(s.name, func(t *testing.T) {
			if _, err := os.Stat(postgresBin); err != nil && s.name == userLists.name {
				t.Skip("needs PostgreSQL:", err)
			}
			o := smokeOptions()
			o.sections, o.root = []section{s}, emptyRepository(t)
			if _, err := run(t.Context(), o); err != nil {
				t.Fatal(err)
			}
			text := readFile(t, o.root, pagePath)
			for _, op := range s.operations {
				if !strings.Contains(text, "| "+op) {
					t.Errorf("no row for %q", op)
				}
			}
			for _, e := range excerpts {
				if table := e.table(parsePage(text)); strings.Contains(table, "|  |") || strings.Contains(table, "NaN") {
					t.Errorf("a figure for %s is missing:\n%s", e.file, table)
				}
			}
		})
	}
}

func TestProfile_ReportsNoTimings(t *testing.T) {
	o := smokeOptions()
	o.only, o.profileDir = regexp.MustCompile(opPassword), t.TempDir()
	rows, err := run(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	if len(rows) > 0 {
		t.Errorf("rows timed with the profiler on: %v", rows)
	}
	if files, _ := os.ReadDir(o.profileDir); len(files) != 1 {
		t.Errorf("profiles = %v, want one", files)
	}
}

func TestPublish_ReplacesOneSection(t *testing.T) {
	root := emptyRepository(t)
	for _, step := range []struct {
		section
		row
	}{
		{sustainedWrites, row{operation: opCommitHTTP, clients: 64, ours: "1,111/s", peers: []string{"etcd: 1,111/s"}}},
		{localOperations, row{operation: opListIndexed, clients: 1, ours: "2,000/s, 500 µs / 2.00 ms", budget: "≥ 5", goal: "≥ 9",
			peers: []string{"PostgreSQL: 100/s, 10.0 ms / 20.0 ms", "SQLite: 500/s, 2.00 ms / 3.00 ms"}}},
		{sustainedWrites, row{operation: opCommitHTTP, clients: 64, ours: "2,222/s", peers: []string{"etcd: 3,333/s"}}},
	} {
		if err := (&bench{rows: []row{step.row}}).publish(root, step.section); err != nil {
			t.Fatal(err)
		}
	}
	for _, file := range []string{pagePath, "README.md"} {
		text := readFile(t, root, file)
		const loss, win = "| 2,222/s | etcd: 3,333/s | 1.50× slower |", "| 500 µs | SQLite: 2.00 ms | 4.00× faster |"
		if !strings.Contains(text, loss) || !strings.Contains(text, win) || strings.Contains(text, "1,111") {
			t.Errorf("%s does not have exactly the latest figures of both sections:\n%s", file, text)
		}
	}
	if text := readFile(t, root, pagePath); !strings.Contains(text, "(#reads-reports-and-writes-at-a-replica) | 0 of 1 |") {
		t.Errorf("the contents do not count the missed figure:\n%s", text)
	}
}

// TestPage_IsConsistent checks that the excerpts on the committed page match its sections.
func TestPage_IsConsistent(t *testing.T) {
	text := readFile(t, "..", pagePath)
	if want := parsePage(text).String(); text != want {
		t.Errorf("%s was edited by hand, or its format has changed: run make bench. Want:\n%s", pagePath, want)
	}
}

func TestParseFlags_Refuses(t *testing.T) {
	for _, args := range []string{
		"-publish .. -quick", "-publish .. -main", "-publish .. -only list", "-publish .. -profile p",
		"-publish .. -backlog 1", "-sections missing", "-only (", "local",
	} {
		if _, _, err := parseFlags(strings.Fields(args)); err == nil {
			t.Errorf("%s: no error", args)
		}
	}
}
