package faultnet

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// A Script is a schedule of faults for named proxies. Its text form has one step per line. Empty lines and
// text after # are ignored:
//
//	at TIME LINK [up|down] FAULT [VALUE] [DURATION]
//
//	at 2s lisbon blackhole 5s     # both directions, for five seconds
//	at 8s lisbon up loss 30%      # until a later step or the end
//	at 9s * delay 80ms 2s         # every link
//	at 12s porto reset            # every open connection, once
//
// TIME counts from the start of [Script.Run]. Times and durations use the syntax of [time.ParseDuration].
// The faults are:
//
//	delay TIME · jitter TIME · rate BYTES (per second) · loss PERCENT · reorder TIME · duplicate PERCENT
//	cut · blackhole · truncate BYTES · reset · heal
//
// PERCENT is a value such as 30%, and BYTES may end in kB or MB. "reorder TIME" delays half of the
// datagrams by TIME. "up" is client to target and "down" is target to client; the default is both. "heal"
// clears all faults of a link. "reset" and "heal" take no DURATION, and "reset" takes no direction. When a
// DURATION expires, that fault is cleared even if a later step has set it again.
type Script []Step

// A Step is one line of a script.
type Step struct {
	At        time.Duration // since the start
	Link      string        // name of a proxy, or "*" for all
	Direction string        // "up", "down", or "" for both
	Fault     string        // see Script
	Value     string        // as written, "" for faults that take none
	For       time.Duration // how long the fault lasts; 0 means until another step changes it
}

// String returns the step in the syntax of ParseScript.
func (s Step) String() string {
	words := []string{"at", s.At.String(), s.Link, s.Direction, s.Fault, s.Value, ""}
	if s.For > 0 {
		words[6] = s.For.String()
	}
	return strings.Join(slices.DeleteFunc(words, func(w string) bool { return w == "" }), " ")
}

// String returns the script in the syntax of ParseScript.
func (s Script) String() string {
	var b strings.Builder
	for _, step := range s {
		fmt.Fprintln(&b, step)
	}
	return b.String()
}

// Run executes the script on the named proxies. It returns after the last step and duration have ended, or
// with the context's error. A script that names an unknown proxy fails before the first step. Each step
// changes only its own fault and preserves others set with SetFaults.
func (s Script) Run(ctx context.Context, proxies map[string]*Proxy) error {
	for _, step := range s {
		if _, ok := proxies[step.Link]; !ok && step.Link != "*" {
			linkNames := strings.Join(slices.Sorted(maps.Keys(proxies)), ", ")
			return fmt.Errorf("faultnet: script: %q: unknown link %s; use * or one of %s", step, step.Link, linkNames)
		}
	}
	actions, err := s.actions()
	if err != nil {
		return err
	}
	start := time.Now()
	for _, a := range actions {
		if err := sleepUntil(ctx, start.Add(a.at)); err != nil {
			return err
		}
		for name, p := range proxies {
			if a.link == name || a.link == "*" {
				if err := a.do(p); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

func sleepUntil(ctx context.Context, at time.Time) error {
	t := time.NewTimer(time.Until(at))
	defer t.Stop()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-t.C:
		return ctx.Err()
	}
}

// An action sets or clears a fault at a given time.
type action struct {
	at   time.Duration
	link string
	do   func(*Proxy) error
}

// actions returns the script's actions ordered by time, then by line.
func (s Script) actions() ([]action, error) {
	var actions []action
	for _, step := range s {
		kind, change, err := step.change()
		if err != nil {
			return nil, fmt.Errorf("faultnet: script: %w", err)
		}
		actions = append(actions, action{step.At, step.Link, step.apply(change)})
		if step.For > 0 {
			actions = append(actions, action{step.At + step.For, step.Link, step.apply(kind.clear)})
		}
	}
	slices.SortStableFunc(actions, func(a, b action) int { return int(a.at - b.at) })
	return actions, nil
}

// apply returns a function that applies change to the step's directions of a proxy. A nil change resets
// the connections.
func (s Step) apply(change func(*Link)) func(*Proxy) error {
	return func(p *Proxy) error {
		if change == nil {
			p.Reset()
			return nil
		}
		return p.updateFaults(func(f *Faults) {
			if s.Direction != "down" {
				change(&f.Up)
			}
			if s.Direction != "up" {
				change(&f.Down)
			}
		})
	}
}
