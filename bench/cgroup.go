package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"golang.org/x/sys/unix"
)

// A memoryCgroup is a Linux control group that limits the memory of its processes, including the page cache of the files that
// they read. Without a limit, every page of a mapped file that was ever read stays resident.
type memoryCgroup struct{ dir string }

var cgroupV1Path = regexp.MustCompile(`(?m)^\d+:memory:(.*)$`)

// newMemoryCgroup creates a group with a limit in bytes. It needs root. The caller must remove the group.
func newMemoryCgroup(limit int64) (g memoryCgroup, err error) {
	own, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return g, err
	}
	parent, limitFile := "/sys/fs/cgroup", "memory.max" // in version 2, a group with processes cannot limit its children
	if path := firstGroup(cgroupV1Path, string(own)); path != "" {
		parent, limitFile = filepath.Join(parent, "memory", path), "memory.limit_in_bytes"
	}
	if g.dir, err = os.MkdirTemp(parent, "tradepost-bench-"); err != nil {
		return g, err
	}
	if err := os.WriteFile(filepath.Join(g.dir, limitFile), fmt.Append(nil, limit), 0o644); err != nil {
		return memoryCgroup{}, errors.Join(err, g.remove())
	}
	return g, nil
}

// launcher returns a command that runs its further arguments in the group, or nil for the zero value.
func (g memoryCgroup) launcher() []string {
	if g.dir == "" {
		return nil
	}
	return []string{"sh", "-c", `echo $$ >"$0" && exec "$@"`, filepath.Join(g.dir, "cgroup.procs")}
}

var killCount = regexp.MustCompile(`(?m)^oom_kill [1-9]`)

// hasKilled reports whether the system has killed a process of the group for lack of memory.
func (g memoryCgroup) hasKilled() bool {
	return g.dir != "" && slices.ContainsFunc([]string{"memory.events", "memory.oom_control"}, func(name string) bool {
		text, _ := os.ReadFile(filepath.Join(g.dir, name)) // each version of control groups has one of the files
		return killCount.Match(text)
	})
}

// remove deletes the group, whose processes must have ended. It does nothing for the zero value.
func (g memoryCgroup) remove() error {
	if g.dir == "" {
		return nil
	}
	return os.Remove(g.dir)
}

// evictFiles removes the files under dir from the page cache. A page counts against the group that reads it first.
func evictFiles(dir string) error {
	return filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		return errors.Join(f.Sync(), unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED), f.Close())
	})
}
