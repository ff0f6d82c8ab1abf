package sim

import (
	"errors"
	"fmt"
	"runtime/debug"
	"time"
)

// A Result is the result of a run.
type Result struct {
	Script      *Script
	Hash        string         // hash of the trace
	Events      int            // events in the trace
	Frames      int            // frames sent
	Acked       int            // edits acknowledged
	Counts      map[string]int // event counts, by kind
	VirtualTime time.Duration
	History     *History
	Tally       *Tally // nil if the run failed before its end
	Err         error  // the first violation, or nil
}

// clearFaultsDelay is the time between a script's last step and the clearing of all faults.
const clearFaultsDelay = 5 * time.Second

// Play runs a script on a copy of the template. The error reports problems of the harness or the host.
// Failures of the cluster are in the Result.
func (t *Template) Play(s *Script, o Options) (*Result, error) {
	if s.Masters != t.size.masters || s.Replicas != t.size.replicas {
		return nil, fmt.Errorf("the script is for %d masters and %d replicas and the template has %d and %d",
			s.Masters, s.Replicas, t.size.masters, t.size.replicas)
	}
	sim, err := t.newSimulation(s.Seed, o)
	if err != nil {
		return nil, err
	}
	sim.play(s)
	r := &Result{
		Script:      s,
		Hash:        sim.trace.Hash(),
		Events:      sim.trace.Events,
		Frames:      sim.net.framesSent,
		Acked:       sim.ackedCount,
		Counts:      sim.counts,
		VirtualTime: sim.scheduler.now,
		History:     sim.history,
		Tally:       sim.history.Tally,
		Err:         sim.failure,
	}
	return r, sim.finish()
}

// play runs the script, clears all faults and checks the invariants.
func (sim *simulation) play(s *Script) {
	defer sim.recoverPanic()
	for _, n := range sim.nodes() {
		sim.start(n)
	}
	sim.raftLog.Elect(sim.masters[0])
	end := time.Duration(0)
	for _, step := range s.Steps {
		sim.scheduler.At(step.At, func() { sim.step(step) })
		end = max(end, step.At)
	}
	sim.run(end + clearFaultsDelay)
	if sim.failure != nil {
		return
	}
	sim.clearFaults()
	if sim.converge(convergeTimeout) {
		sim.history.ConvergedAt = sim.scheduler.now
	} else {
		sim.history.Divergence = sim.divergence()
	}
	sim.takeFinalSnapshots()
	if sim.failure == nil {
		sim.failure = errors.Join(Violations(sim.history)...)
	}
}

// recoverPanic turns a panic in the product code into a failure of the run.
func (sim *simulation) recoverPanic() {
	if r := recover(); r != nil {
		sim.failure = fmt.Errorf("%s: panic: %v\n%s", formatTime(sim.scheduler.now), r, debug.Stack())
	}
}

// step runs one script step.
func (sim *simulation) step(s Step) {
	if sim.failure != nil {
		return
	}
	v := verbs[s.Words[0]]
	if v.isFault {
		sim.count("fault " + s.Words[0])
		sim.trace.Addf(sim.scheduler.now, "script", "%v", s.Words)
	}
	if err := v.do(sim, s.Words[1:]); err != nil {
		sim.fail("%s: %w", s, err)
	}
}

// countResults adds the run's decisions, reads and re-bootstraps to the counts.
func (sim *simulation) countResults() {
	for _, t := range sim.history.Timelines {
		for _, d := range t.Decisions {
			sim.count("edit decided: " + d.Outcome.Kind.String())
		}
	}
	for _, read := range sim.history.Reads {
		if read.Code == "" {
			sim.count("read " + string(read.Consistency.Level))
		} else {
			sim.count("read " + string(read.Consistency.Level) + " failed: " + string(read.Code))
		}
	}
	for _, p := range sim.history.Positions {
		if p.BaseEmptied {
			sim.count("other re-bootstraps")
		}
	}
}

// takeFinalSnapshots takes a final snapshot of every node.
func (sim *simulation) takeFinalSnapshots() {
	converged := sim.history.ConvergedAt != 0 && sim.failure == nil
	for _, m := range sim.masters {
		if m.up && sim.failure == nil {
			if err := m.snapshot(converged, true); err != nil {
				sim.fail("%w", err)
			}
		}
	}
	for _, b := range sim.branches {
		if !b.up || b.retired || sim.failure != nil {
			continue
		}
		if err := b.snapshot(converged, true); err != nil {
			sim.fail("%w", err)
		}
		if converged {
			if err := b.checkPurged(); err != nil {
				sim.fail("%w", err)
			}
		}
	}
	if converged {
		sim.collectOutcomes()
	}
	sim.countResults()
	sim.countBusiness()
	for _, n := range sim.nodes() {
		sim.history.PeakUsage.Bytes = max(sim.history.PeakUsage.Bytes, n.diskUsage())
	}
}
