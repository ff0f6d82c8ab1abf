package faultnet

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestParseScript(t *testing.T) {
	text := `# a day in Lisbon
at 2s lisbon blackhole 5s
at 1m30s * up delay 80ms 2s   # trailing

at 0s porto down rate 64kB
at 3s porto reset
`
	got, err := ParseScript(text)
	must(t, err)
	want := Script{
		{2 * time.Second, "lisbon", "", "blackhole", "", 5 * time.Second},
		{90 * time.Second, "*", "up", "delay", "80ms", 2 * time.Second},
		{0, "porto", "down", "rate", "64kB", 0},
		{3 * time.Second, "porto", "", "reset", "", 0},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	reparsed, err := ParseScript(got.String())
	must(t, err)
	if diff := cmp.Diff(got, reparsed); diff != "" {
		t.Errorf("round trip changed the script: %s", diff)
	}
}

func TestParseScript_ErrorMessages(t *testing.T) {
	for line, want := range map[string]string{
		"lisbon cut":                     `invalid step "lisbon cut"; write "at TIME LINK`,
		"at 2s lisbon":                   "invalid step",
		"at soon lisbon cut":             `invalid duration "soon"; want a value such as 1.5s`,
		"at -1s lisbon cut":              `invalid duration "-1s"`,
		"at 2s lisbon up":                `the fault is missing after "up"; want one of blackhole, cut,`,
		"at 2s lisbon flood":             `unknown fault "flood"; want one of blackhole, cut, delay,`,
		"at 2s lisbon delay":             `delay needs a value; write "delay 80ms"`,
		"at 2s lisbon delay 80":          `delay: invalid duration "80"; want a value such as 1.5s or 20ms; write "delay 80ms"`,
		"at 2s lisbon loss 0.3":          `invalid percentage "0.3"`,
		"at 2s lisbon loss 130%":         `invalid percentage "130%"`,
		"at 2s lisbon rate fast":         `invalid size "fast"; want a value such as 1500, 64kB or 2MB`,
		"at 2s lisbon rate 99999999MB":   "invalid size",
		"at 2s lisbon cut 5":             `invalid duration "5"`,
		"at 2s lisbon cut 0s":            "omit the duration",
		"at 2s lisbon cut 5s 6s":         `unexpected "6s" after cut; write "cut 5s"`,
		"at 2s lisbon heal 5s":           `unexpected "5s" after heal`,
		"at 2s lisbon up reset":          `remove "up"`,
		"at 2s lisbon truncate 1kB 2s 3": `unexpected "3" after truncate`,
	} {
		_, err := ParseScript("\n" + line)
		if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "line 2: ") {
			t.Errorf("%q: got %v, want %q", line, err, want)
		}
	}
}

func TestScript_UnknownLink(t *testing.T) {
	s := Script{{Link: "oslo", Fault: "cut"}}
	err := s.Run(t.Context(), map[string]*Proxy{"lisbon": nil, "porto": nil})
	if err == nil || !strings.Contains(err.Error(), `unknown link oslo; use * or one of lisbon, porto`) {
		t.Errorf("got %v, want an unknown link error", err)
	}
}

// FuzzParseScript checks that every valid script survives a round trip through String.
func FuzzParseScript(f *testing.F) {
	f.Add("at 2s lisbon blackhole 5s\nat 0s * up loss 30% # x")
	f.Add("at 1h a down truncate 1.5kB 3ns")
	f.Fuzz(func(t *testing.T, text string) {
		s, err := ParseScript(text)
		if err != nil {
			return
		}
		reparsed, err := ParseScript(s.String())
		if err != nil || !cmp.Equal(s, reparsed) {
			t.Fatalf("%q parsed as %v (%v)", s, reparsed, err)
		}
	})
}
