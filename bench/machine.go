package main

import (
	"bufio"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"
)

// describeMachine returns lines that describe the machine that runs the benchmarks.
func describeMachine(dir string) ([]string, error) {
	p50, p99, err := measureFsync(dir)
	if err != nil {
		return nil, fmt.Errorf("measure fsync: %w", err)
	}
	load, err := os.ReadFile("/proc/loadavg")
	if err != nil {
		load = []byte("unknown")
	}
	return []string{
		fmt.Sprintf("machine: %d cores, %s, Linux %s, %s", runtime.NumCPU(), cpuName(), kernelRelease(), runtime.Version()),
		fmt.Sprintf("disk: append of 4 KiB and fsync p50 %s, p99 %s", formatDuration(p50), formatDuration(p99)),
		"load average at the start: " + strings.TrimSpace(string(load)),
	}, nil
}

func cpuName() string {
	f, err := os.Open("/proc/cpuinfo")
	if err != nil {
		return runtime.GOARCH
	}
	defer f.Close()
	for s := bufio.NewScanner(f); s.Scan(); {
		if key, value, ok := strings.Cut(s.Text(), ":"); ok && strings.TrimSpace(key) == "model name" {
			return strings.TrimSpace(value)
		}
	}
	return runtime.GOARCH
}

func kernelRelease() string {
	var u syscall.Utsname
	if err := syscall.Uname(&u); err != nil {
		return "unknown"
	}
	var out []byte
	for _, c := range u.Release {
		if c == 0 {
			break
		}
		out = append(out, byte(c))
	}
	return string(out)
}

// cpuTime returns the user and system CPU time that this process has used.
func cpuTime() time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		return 0
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// measureFsync returns the latency of appending 4 KiB to a file and syncing it, over 200 repetitions.
func measureFsync(dir string) (p50, p99 time.Duration, err error) {
	f, err := os.Create(filepath.Join(dir, "fsync"))
	if err != nil {
		return 0, 0, err
	}
	defer os.Remove(f.Name())
	defer f.Close()
	block := make([]byte, 4096)
	var times []time.Duration
	for range 200 {
		start := time.Now()
		if _, err := f.Write(block); err != nil {
			return 0, 0, err
		}
		if err := f.Sync(); err != nil {
			return 0, 0, err
		}
		times = append(times, time.Since(start))
	}
	slices.Sort(times)
	return times[100], times[198], nil
}

// watchSteal returns a function that reports the percentage of the processors' time since now in which a hypervisor ran
// other machines although this one had work. The result is NaN if the system does not say.
func watchSteal() func() float64 {
	ticks := func() (stolen, total float64) {
		stat, _ := os.ReadFile("/proc/stat")
		var user, nice, system, idle, wait, irq, softIRQ float64
		_, _ = fmt.Sscan(strings.TrimPrefix(string(stat), "cpu"), &user, &nice, &system, &idle, &wait, &irq, &softIRQ, &stolen)
		return stolen, user + nice + system + idle + wait + irq + softIRQ + stolen
	}
	stolenBefore, totalBefore := ticks()
	return func() float64 {
		stolen, total := ticks()
		return 100 * (stolen - stolenBefore) / (total - totalBefore)
	}
}
