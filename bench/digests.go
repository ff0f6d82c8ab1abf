package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/google/pprof/profile"
)

const opDigestOverhead = "digest maintenance during catch-up, share of CPU time"

// digestCost needs a CPU profile, so it runs a catch-up of its own that is not timed.
var digestCost = section{name: "digests", title: "Digests", operations: []string{opDigestOverhead}, measure: func(b *bench, ctx context.Context) error {
	return b.afterOutage(ctx, "digests", (*outage).measureDigests)
}}

func (o *outage) measureDigests(ctx context.Context) error {
	if err := o.start(ctx, o.env()); err != nil {
		return err
	}
	path := filepath.Join(o.cluster.dir, "catch-up.prof")
	stop, err := profileTo(path)
	if err != nil {
		return err
	}
	_, err = o.runUntilCaughtUp(ctx)
	if err := errors.Join(err, stop()); err != nil {
		return err
	}
	digests, err := readDigestOverhead(path)
	if err == nil {
		o.add(row{operation: opDigestOverhead, ours: digests.String(), budget: "≤ 5 %", met: digests.within(5)})
	}
	return err
}

// digestFuncPattern matches the store functions that exist only to maintain digests.
var digestFuncPattern = regexp.MustCompile(`/store\.(recordHash|DigestOf|\(\*Tx\)\.(addSum|subtractSum|writeSums|Digest|Buckets))$`)

// overheadPaths lists the code paths that include digest maintenance.
var overheadPaths = []struct {
	name    string
	pattern *regexp.Regexp
}{
	{"feed applied", regexp.MustCompile(`/replica\.\(\*pull\)\.handleBatch$`)},
	{"local writes", regexp.MustCompile(`/replica\.\(\*Replica\)\.writeGroup$`)},
	{"decisions", regexp.MustCompile(`/master\.\(\*FSM\)\.(Apply|Flush)$`)},
}

// A digestOverhead holds the share of CPU time that each of overheadPaths spends on digests. Disk waits
// are not counted, so the share of wall-clock time is smaller.
type digestOverhead []cpuShare

// A cpuShare is the CPU time that a code path spent on digests and in total, in profile samples of 10 ms
// each.
type cpuShare struct{ digests, total int64 }

func (s cpuShare) percent() float64 { return 100 * float64(s.digests) / float64(max(s.total, 1)) }

func (o digestOverhead) String() string {
	var parts []string
	for n, s := range o {
		parts = append(parts, fmt.Sprintf("%.1f %% of %s (%d samples)", s.percent(), overheadPaths[n].name, s.total))
	}
	return strings.Join(parts, ", ")
}

// within reports whether every share is at most percent, and the feed path has enough samples for that to
// be meaningful.
func (o digestOverhead) within(percent float64) bool {
	exceeds := func(s cpuShare) bool { return s.percent() > percent }
	return o[0].total >= 100 && !slices.ContainsFunc(o, exceeds)
}

// readDigestOverhead computes the digest overhead from a CPU profile.
func readDigestOverhead(path string) (digestOverhead, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	p, err := profile.Parse(f)
	if err != nil {
		return nil, fmt.Errorf("read profile %s: %w", path, err)
	}
	var o digestOverhead
	for _, codePath := range overheadPaths {
		var sum cpuShare
		for _, s := range p.Sample {
			if !inFunction(s, codePath.pattern) {
				continue
			}
			sum.total += s.Value[0]
			if inFunction(s, digestFuncPattern) {
				sum.digests += s.Value[0]
			}
		}
		o = append(o, sum)
	}
	return o, nil
}

// inFunction reports whether the sample's stack contains a matching function.
func inFunction(s *profile.Sample, function *regexp.Regexp) bool {
	for _, loc := range s.Location {
		for _, l := range loc.Line {
			if function.MatchString(l.Function.Name) {
				return true
			}
		}
	}
	return false
}
