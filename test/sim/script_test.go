package sim

import (
	"strings"
	"testing"
	"time"
)

func TestScript_RoundTrip(t *testing.T) {
	for seed := range uint64(20) {
		s := Generate(seed, DefaultSize)
		reparsed, err := ParseScript("# a comment\n\n" + s.String())
		if err != nil {
			t.Fatal(err)
		}
		if s.String() != reparsed.String() {
			t.Fatalf("seed %d changed in a round trip", seed)
		}
	}
}

func TestParseScript_BadLines(t *testing.T) {
	for text, want := range map[string]string{
		"seed x":                       "invalid syntax",
		"masters 9":                    "want 1 to 7",
		"1.0":                          "want a time in seconds and a verb",
		"\nsoon cut r1 m1":             "line 2: \"soon cut r1 m1\"",
		"1 frobnicate r1":              "unknown verb",
		"1 crashpoint r1 any torn":     "want crashpoint NODE FILE",
		"1 edit r1 x set a b":          "invalid edit number",
		"1 edit r1 1 sing a b":         "invalid op",
		"1 edit r1 1 old=z":            "invalid page age",
		"1 read r1":                    "want read REPLICA",
		"1 clock r1 1h":                "invalid number of milliseconds",
		"1 log doomed":                 "unknown proposal fault",
		"1 crashpoint r1 any softly 0": "unknown crash mode",
	} {
		s, err := ParseScript(text)
		if err == nil {
			err = mustPlay(t, mustTemplate(t), s).Err
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("script %q: %v, want %q", text, err, want)
		}
	}
}

func TestGenerate_MatchesSizeAndUsesAllVerbs(t *testing.T) {
	verbsSeen, opsSeen := map[string]int{}, map[string]int{}
	size := DefaultSize
	size.RelayOneIn, size.RestoreOneIn = 2, 2
	for seed := range uint64(150) {
		s := Generate(seed, size)
		if s.EditCount() < size.Edits {
			t.Errorf("seed %d has %d edits, want %d", seed, s.EditCount(), size.Edits)
		}
		faults := 0
		for i, step := range s.Steps {
			verbsSeen[step.Words[0]]++
			if step.IsFault() {
				faults++
			}
			if i > 0 && step.At < s.Steps[i-1].At || step.At > size.Length*3/2 {
				t.Errorf("seed %d: step %d is at %v", seed, i, step.At)
			}
			if step.Words[0] == "edit" {
				v, err := parseEditSpec(step.Words[2:])
				if err != nil {
					t.Fatal(err)
				}
				for _, op := range v.ops {
					opsSeen[op[0]]++
				}
			}
		}
		if faults < size.Faults*8/10 {
			t.Errorf("seed %d has %d faults, want about %d", seed, faults, size.Faults)
		}
	}
	for verb := range verbs {
		if verbsSeen[verb] == 0 {
			t.Errorf("no seed uses the verb %s", verb)
		}
	}
	for op := range opVerbs {
		if opsSeen[op] == 0 {
			t.Errorf("no seed uses the op %s", op)
		}
	}
}

// The failure depends on two of many steps, and Shrink must keep exactly those.
func TestShrink_KeepsRequiredSteps(t *testing.T) {
	s := Generate(3, DefaultSize)
	needed := []string{s.Steps[40].String(), s.Steps[200].String()}
	plays := 0
	play := func(s *Script) error {
		plays++
		for _, step := range needed {
			if !strings.Contains(s.String(), step+"\n") {
				return nil
			}
		}
		return errString("at 3s: I05, something")
	}
	shrunk, failure := Shrink(s, play(s), ShrinkBudget{Plays: 200, Time: time.Minute}, play)
	if len(shrunk.Steps) != 2 || failure == nil || plays > 201 {
		t.Errorf("%d steps are left after %d plays: %v", len(shrunk.Steps), plays, shrunk.Steps)
	}
	other := func(*Script) error { return errString("I06, something else") }
	if shrunk, _ := Shrink(s, errString("I05, something"), ShrinkBudget{Plays: 30, Time: time.Minute}, other); len(shrunk.Steps) != len(s.Steps) {
		t.Errorf("Shrink accepted a different failure: %d steps", len(shrunk.Steps))
	}
}

type errString string

func (e errString) Error() string { return string(e) }
