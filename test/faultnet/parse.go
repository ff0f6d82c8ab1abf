package faultnet

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
)

// ParseScript parses the text form of a script. An error includes the line number and the expected syntax.
func ParseScript(text string) (Script, error) {
	var s Script
	n := 0
	for line := range strings.Lines(text) {
		n++
		line, _, _ = strings.Cut(line, "#")
		words := strings.Fields(line)
		if len(words) == 0 {
			continue
		}
		step, err := parseStep(words)
		if err != nil {
			return nil, fmt.Errorf("faultnet: script line %d: %w", n, err)
		}
		s = append(s, step)
	}
	return s, nil
}

const stepSyntax = "at TIME LINK [up|down] FAULT [VALUE] [DURATION]"

func parseStep(words []string) (Step, error) {
	if words[0] != "at" || len(words) < 4 {
		return Step{}, fmt.Errorf("invalid step %q; write %q, for example %q", strings.Join(words, " "), stepSyntax, "at 2s lisbon blackhole 5s")
	}
	at, err := parseTime(words[1])
	if err != nil {
		return Step{}, err
	}
	s := Step{At: at, Link: words[2]}
	words = words[3:]
	if words[0] == "up" || words[0] == "down" {
		s.Direction, words = words[0], words[1:]
	}
	if len(words) == 0 {
		return s, fmt.Errorf("the fault is missing after %q; want one of %s", s.Direction, faultNames())
	}
	s.Fault, words = words[0], words[1:]
	return s, s.parseRest(words)
}

// parseRest parses the fault's value and optional duration.
func (s *Step) parseRest(words []string) error {
	kind, ok := faultKinds[s.Fault]
	if !ok {
		return fmt.Errorf("unknown fault %q; want one of %s", s.Fault, faultNames())
	}
	if s.Direction != "" && s.Fault == "reset" {
		return fmt.Errorf("a reset affects both directions; remove %q", s.Direction)
	}
	if kind.valueKind != "" {
		if len(words) == 0 {
			return fmt.Errorf("%s needs a value; write %q", s.Fault, kind.example)
		}
		s.Value, words = words[0], words[1:]
	}
	if len(words) > 0 && !kind.instantaneous {
		d, err := parseTime(words[0])
		if err != nil {
			return err
		}
		if d == 0 {
			return fmt.Errorf("%s with a zero duration has no effect; omit the duration to make it permanent", s.Fault)
		}
		s.For, words = d, words[1:]
	}
	if len(words) > 0 {
		return fmt.Errorf("unexpected %q after %s; write %q", strings.Join(words, " "), s.Fault, kind.example)
	}
	_, _, err := s.change()
	return err
}

// A faultKind is a fault that a script can name.
type faultKind struct {
	valueKind     string // "time", "bytes", "share" (a percentage), or "" if it takes no value
	example       string
	instantaneous bool                 // takes effect once and accepts no duration
	set           func(*Link, float64) // sets the fault; the value is in nanoseconds, in bytes, or a probability from 0 to 1
	clear         func(*Link)          // removes the fault
}

var faultKinds = map[string]faultKind{
	"delay":     {"time", "delay 80ms", false, func(l *Link, v float64) { l.Delay = time.Duration(v) }, func(l *Link) { l.Delay = 0 }},
	"jitter":    {"time", "jitter 20ms", false, func(l *Link, v float64) { l.Jitter = time.Duration(v) }, func(l *Link) { l.Jitter = 0 }},
	"rate":      {"bytes", "rate 64kB", false, func(l *Link, v float64) { l.Rate = int(v) }, func(l *Link) { l.Rate = 0 }},
	"loss":      {"share", "loss 30%", false, func(l *Link, v float64) { l.Loss = v }, func(l *Link) { l.Loss = 0 }},
	"duplicate": {"share", "duplicate 5%", false, func(l *Link, v float64) { l.Duplicate = v }, func(l *Link) { l.Duplicate = 0 }},
	"reorder": {"time", "reorder 50ms", false,
		func(l *Link, v float64) { l.Reorder, l.ReorderBy = 0.5, time.Duration(v) },
		func(l *Link) { l.Reorder, l.ReorderBy = 0, 0 }},
	"truncate": {"bytes", "truncate 10kB", false,
		func(l *Link, v float64) { l.End, l.EndAfterBytes = Truncate, int64(v) },
		func(l *Link) { l.End, l.EndAfterBytes = KeepOpen, 0 }},
	"cut":       {"", "cut 5s", false, func(l *Link, _ float64) { l.Flow = Cut }, func(l *Link) { l.Flow = Clear }},
	"blackhole": {"", "blackhole 5s", false, func(l *Link, _ float64) { l.Flow = BlackHole }, func(l *Link) { l.Flow = Clear }},
	"heal":      {"", "heal", true, func(l *Link, _ float64) { *l = Link{} }, nil},
	"reset":     {"", "reset", true, nil, nil},
}

func faultNames() string { return strings.Join(slices.Sorted(maps.Keys(faultKinds)), ", ") }

// change returns the fault's kind and a function that applies it to a link. The function is nil for a
// reset.
func (s Step) change() (faultKind, func(*Link), error) {
	kind, ok := faultKinds[s.Fault]
	if !ok {
		return kind, nil, fmt.Errorf("unknown fault %q; want one of %s", s.Fault, faultNames())
	}
	v, err := kind.parse(s.Value)
	if err != nil {
		return kind, nil, fmt.Errorf("%s: %w; write %q", s.Fault, err, kind.example)
	}
	if kind.set == nil {
		return kind, nil, nil
	}
	return kind, func(l *Link) { kind.set(l, v) }, nil
}

// parse parses the fault's value.
func (k faultKind) parse(text string) (float64, error) {
	switch k.valueKind {
	case "time":
		d, err := parseTime(text)
		return float64(d), err
	case "bytes":
		return parseBytes(text)
	case "share":
		number, percent := strings.CutSuffix(text, "%")
		v, err := strconv.ParseFloat(number, 64)
		if err != nil || !percent || !(v >= 0 && v <= 100) {
			return 0, fmt.Errorf("invalid percentage %q; want 0%% to 100%%", text)
		}
		return v / 100, nil
	}
	return 0, nil
}

func parseTime(text string) (time.Duration, error) {
	d, err := time.ParseDuration(text)
	if err != nil || d < 0 {
		return 0, fmt.Errorf("invalid duration %q; want a value such as 1.5s or 20ms", text)
	}
	return d, nil
}

func parseBytes(text string) (float64, error) {
	number, unit := text, 1.0
	for suffix, size := range map[string]float64{"kB": 1e3, "MB": 1e6} {
		if n, ok := strings.CutSuffix(text, suffix); ok {
			number, unit = n, size
		}
	}
	v, err := strconv.ParseFloat(number, 64)
	if err != nil || !(v >= 0) || v*unit > math.MaxInt32 {
		return 0, fmt.Errorf("invalid size %q; want a value such as 1500, 64kB or 2MB", text)
	}
	return v * unit, nil
}
