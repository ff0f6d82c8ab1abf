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
				for _, q := range e.quotes {
					if cells, _ := parsePage(text).find(q.operation, q.clients); cells != nil && firstGroup(q.figure, cells[2]) == "" {
						t.Errorf("no figure for %q in %q", q.label, cells[2])
					}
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
		{consensus, row{operation: opConsensus, clients: 64, ours: "1,111/s, 1.00 ms / 2.00 ms"}},
		{catchUp, row{operation: opCatchUp, ours: "100,000 edits in 12.5 s: 8,000/s"}},
		{consensus, row{operation: opConsensus, clients: 64, ours: "2,222/s, 1.00 ms / 2.00 ms", peers: []string{"etcd: 3,333/s, 1.00 ms / 2.00 ms"}}},
	} {
		if err := (&bench{rows: []row{step.row}}).publish(root, step.section); err != nil {
			t.Fatal(err)
		}
	}
	for _, file := range []string{pagePath, "README.md"} {
		text := readFile(t, root, file)
		if !strings.Contains(text, "| 2,222/s | etcd 3,333/s |") || !strings.Contains(text, "| 12.5 s |") || strings.Contains(text, "1,111") {
			t.Errorf("%s does not have exactly the latest figures of both sections:\n%s", file, text)
		}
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
