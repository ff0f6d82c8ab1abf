package e2e

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// Stats collects the measurements of a run. It is safe for concurrent use.
type Stats struct {
	began time.Time

	mu            sync.Mutex                 // protects what follows
	kills         map[string]int             // by kind of process: replica, follower, leader or starting
	majorityKills int                        // number of times that a majority of the masters was down
	startupTimes  map[string][]time.Duration // time from process start to ready, by kind of process
	peakFileSizes map[string]int64           // peak size in bytes, by file name
	peakMemory    map[string]int64           // peak resident memory of one process in bytes, by role
}

// NewStats returns empty statistics and starts the clock.
func NewStats() *Stats {
	return &Stats{
		began:         time.Now(),
		kills:         map[string]int{},
		startupTimes:  map[string][]time.Duration{},
		peakFileSizes: map[string]int64{},
		peakMemory:    map[string]int64{},
	}
}

// RecordKill counts a kill.
func (s *Stats) RecordKill(kind string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.kills[kind]++
}

// RecordMajorityKill counts a simultaneous kill of a majority of the masters.
func (s *Stats) RecordMajorityKill() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.majorityKills++
}

// RecordStart records how long a node took to become ready.
func (s *Stats) RecordStart(kind string, d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.startupTimes[kind] = append(s.startupTimes[kind], d)
}

// Sample records the node's file sizes and memory use.
func (s *Stats) Sample(p *Target) {
	files := map[string]int64{}
	_ = filepath.WalkDir(p.Dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return nil // the file was removed during the walk
		}
		if info, err := d.Info(); err == nil {
			name := d.Name()
			if strings.HasPrefix(path, filepath.Join(p.Dir, "raft")) {
				name = "raft/"
			}
			files[name] += info.Size()
		}
		return nil
	})
	role := "replica"
	if p.IsMaster {
		role = "master"
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for name, size := range files {
		s.peakFileSizes[name] = max(s.peakFileSizes[name], size)
	}
	if p.cmd != nil {
		s.peakMemory[role] = max(s.peakMemory[role], residentMemory(p.cmd.Process.Pid))
	}
}

// residentMemory returns a process's resident memory in bytes, excluding mapped files. It returns 0 if the
// system does not report it.
func residentMemory(pid int) int64 {
	b, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	for line := range strings.Lines(string(b)) {
		if v, ok := strings.CutPrefix(line, "RssAnon:"); ok {
			kib, _ := strconv.ParseInt(strings.TrimSuffix(strings.TrimSpace(v), " kB"), 10, 64)
			return kib << 10
		}
	}
	return 0
}

// Kills returns the total number of kills and a breakdown by kind.
func (s *Stats) Kills() (n int, kinds string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var out []string
	for _, kind := range slices.Sorted(maps.Keys(s.kills)) {
		n += s.kills[kind]
		out = append(out, fmt.Sprintf("%s %d", kind, s.kills[kind]))
	}
	return n, strings.Join(out, ", ")
}

// MajorityKills returns how often a majority of the masters was killed at once.
func (s *Stats) MajorityKills() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.majorityKills
}

// FormatStartupTimes formats the median and 99th percentile of the startup times.
func (s *Stats) FormatStartupTimes() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	var out []string
	for _, kind := range slices.Sorted(maps.Keys(s.startupTimes)) {
		d := slices.Sorted(slices.Values(s.startupTimes[kind]))
		out = append(out, fmt.Sprintf("%s %s/%s", kind, milliseconds(d[len(d)/2]), milliseconds(d[len(d)*99/100])))
	}
	return strings.Join(out, ", ")
}

func milliseconds(d time.Duration) string { return fmt.Sprintf("%d ms", d.Milliseconds()) }

// FormatSizes formats the peak file sizes and memory use.
func (s *Stats) FormatSizes() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	var out []string
	for _, name := range slices.Sorted(maps.Keys(s.peakFileSizes)) {
		if s.peakFileSizes[name] >= 1<<20 {
			out = append(out, fmt.Sprintf("%s %d MiB", name, s.peakFileSizes[name]>>20))
		}
	}
	for _, role := range slices.Sorted(maps.Keys(s.peakMemory)) {
		out = append(out, fmt.Sprintf("memory of a %s %d MiB", role, s.peakMemory[role]>>20))
	}
	return strings.Join(out, ", ")
}

// Elapsed returns how long the run has taken, to the second.
func (s *Stats) Elapsed() time.Duration { return time.Since(s.began).Round(time.Second) }
