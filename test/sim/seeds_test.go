package sim

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

var (
	seed   = flag.Uint64("seed", 1, "first seed of the simulated histories")
	seeds  = flag.Int("seeds", 10, "number of seeds to run")
	events = flag.Bool("events", false, "print every event of the seeds; use it with one")
	logs   = flag.Bool("nodelog", false, "print node logs; use it with one seed")
	shrink = flag.Int("shrink", 3, "how many failing seeds to shrink; each takes minutes")
	out    = flag.String("out", "", "directory for the scripts of failing seeds; defaults to the system's temporary directory")
)

// TestSeeds runs random histories and prints a summary. A failing script is shrunk and written to a file
// that can be added to testdata/seeds.
func TestSeeds(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: make sim runs these")
	}
	tpl := mustTemplate(t)
	var o Options
	if *events {
		o.Trace = os.Stdout
	}
	if *logs {
		o.Log = os.Stdout
	}
	s, err := tpl.Sweep(*seed, *seeds, DefaultSize, o, func(r *Result) { t.Errorf("seed %d: %v", r.Script.Seed, r.Err) })
	if err != nil {
		t.Fatal(err)
	}
	fmt.Print(s)
	if err := s.Tallies.CheckCaps(); err != nil {
		t.Error(err)
	}
	for i, r := range s.Failed {
		if i < *shrink && !*events {
			shrunk, failure := Shrink(r.Script, r.Err, DefaultShrinkBudget, func(s *Script) error { return mustPlay(t, tpl, s).Err })
			t.Errorf("seed %d: %d of %d steps reproduce the failure; saved to %s:\n%s",
				r.Script.Seed, len(shrunk.Steps), len(r.Script.Steps), writeFailure(t, shrunk, failure), shrunk)
		}
	}
}

var (
	search = flag.Bool("search", false, "run TestFirstFailure")
	with   = flag.String("with", "", "search only the seeds that have a step with this verb, such as clone")
)

// TestFirstFailure plays seeds in order until one fails. Package mutation reads its message.
func TestFirstFailure(t *testing.T) {
	if !*search {
		t.Skip("no -search")
	}
	for i := range uint64(*seeds) {
		s := Generate(*seed+i, DefaultSize)
		if *with != "" && !s.hasStep(*with) {
			continue
		}
		if r := mustPlay(t, mustTemplate(t), s); r.Err != nil {
			t.Fatalf("first failing seed: %d: %v", s.Seed, r.Err)
		}
	}
}

func mustRead(t testing.TB, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func mustPlay(t testing.TB, tpl *Template, s *Script) *Result {
	t.Helper()
	r, err := tpl.Play(s, Options{})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// writeFailure writes a script to a file, with the failure as a leading comment.
func writeFailure(t *testing.T, s *Script, failure error) string {
	t.Helper()
	dir := *out
	if dir == "" {
		dir = os.TempDir()
	}
	text := s.String()
	for _, line := range strings.Split(failure.Error(), "\n")[:1] {
		text = "# " + line + "\n" + text
	}
	path := filepath.Join(dir, fmt.Sprintf("seed-%d.txt", s.Seed))
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	return path
}

// TestFixedSeeds runs the regression scripts of fixed bugs.
func TestFixedSeeds(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: make test-smoke runs these")
	}
	paths, err := filepath.Glob("testdata/seeds/*.txt")
	if err != nil || len(paths) == 0 {
		t.Fatalf("scripts: %v, %v", paths, err)
	}
	for _, path := range paths {
		t.Run(strings.TrimSuffix(filepath.Base(path), ".txt"), func(t *testing.T) {
			t.Parallel()
			runScript(t, mustRead(t, path))
		})
	}
}

// TestPlay_IsDeterministic runs seeds twice, including seeds with rare faults. Both runs must give the
// same trace, and different seeds must give different traces.
func TestPlay_IsDeterministic(t *testing.T) {
	tpl, seen := mustTemplate(t), map[string]uint64{}
	cases := [][]string{nil, {"relay", "clone"}, {"relay", "recover"}, {"rollback"}}
	if testing.Short() {
		cases = cases[1:2]
	}
	for _, rareVerbs := range cases {
		s := scriptWith(rareVerbs...)
		first, second := mustPlay(t, tpl, s), mustPlay(t, tpl, s)
		if first.Hash != second.Hash || first.Events != second.Events {
			t.Errorf("seed %d: %d events %s, then %d events %s", s.Seed, first.Events, first.Hash[:8], second.Events, second.Hash[:8])
		}
		if other, ok := seen[first.Hash]; ok {
			t.Errorf("seeds %d and %d have the same trace", s.Seed, other)
		}
		seen[first.Hash] = s.Seed
	}
}

// scriptWith returns the first generated script that uses all of the verbs.
func scriptWith(verbs ...string) *Script {
	for seed := uint64(1); ; seed++ {
		s := Generate(seed, DefaultSize)
		if !slices.ContainsFunc(verbs, func(verb string) bool { return !s.hasStep(verb) }) {
			return s
		}
	}
}

// Every generated script must contain enough faults and edits to be useful.
func TestGenerate_InjectsEnoughFaults(t *testing.T) {
	scripts := 200
	if testing.Short() {
		scripts = 20
	}
	for seed := range uint64(scripts) {
		s := Generate(seed, DefaultSize)
		faults := 0
		for _, step := range s.Steps {
			if step.IsFault() {
				faults++
			}
		}
		if faults < 20 || s.EditCount() < DefaultSize.Edits {
			t.Errorf("seed %d has %d faults and %d edits", seed, faults, s.EditCount())
		}
	}
}

var script = flag.String("script", "", "run this script file and print every event")

// TestScript plays one script.
func TestScript(t *testing.T) {
	if *script == "" {
		t.Skip("no -script")
	}
	s, err := ParseScript(mustRead(t, *script))
	if err != nil {
		t.Fatal(err)
	}
	o := Options{Trace: os.Stdout}
	if *logs {
		o.Log = os.Stdout
	}
	r, err := mustTemplate(t).Play(s, o)
	if err != nil {
		t.Fatal(err)
	}
	if r.Err != nil {
		t.Error(r.Err)
	}
}
