package lossyfs

import (
	"fmt"
	"path"
	"slices"
	"time"
)

// Faults configures the failures to inject, other than power cuts. The zero value is a healthy disk of
// unlimited size.
type Faults struct {
	Full      bool  // limit free space to FreeBytes; allocations beyond that fail with ENOSPC
	FreeBytes int64 // bytes that can still be allocated if Full is set, in whole 4 KiB pages
	Files     []FileFault
}

// A FileFault is a fault that applies to matching files.
type FileFault struct {
	Match string // path.Match pattern for the path from the root or for the base name; "" matches all

	Read       bool          // reads fail with EIO
	Write      bool          // writes fail with EIO
	Sync       bool          // fsyncs fail with EIO
	IgnoreSync bool          // fsyncs succeed but make nothing durable
	Stall      time.Duration // fsyncs are delayed this long, or until the faults are set again

	Skip  int // number of matching operations that succeed before the fault starts
	Times int // number of operations affected after that; 0 means all
}

// An operation is a kind of request that a FileFault can affect.
type operation int

const (
	opRead operation = iota
	opWrite
	opSync
	opStall
	opIgnoreSync
)

func (f *FileFault) affects(op operation) bool {
	return [...]bool{opRead: f.Read, opWrite: f.Write, opSync: f.Sync, opStall: f.Stall > 0, opIgnoreSync: f.IgnoreSync}[op]
}

// matches reports whether the fault applies to the named file. The pattern must have been validated.
func (f *FileFault) matches(name string) bool {
	pathMatches, _ := path.Match(f.Match, name)
	baseMatches, _ := path.Match(f.Match, path.Base(name))
	return f.Match == "" || pathMatches || baseMatches
}

// validate returns an error for the first invalid setting.
func (f Faults) validate() error {
	if f.FreeBytes < 0 {
		return fmt.Errorf("free space is %d bytes, but must be 0 or more", f.FreeBytes)
	}
	for _, file := range f.Files {
		if _, err := path.Match(file.Match, ""); err != nil {
			return fmt.Errorf("invalid pattern %q: %w", file.Match, err)
		}
		if file.Stall < 0 || file.Times < 0 || file.Skip < 0 {
			return fmt.Errorf("stall, skip and times for %q must not be negative", file.Match)
		}
	}
	return nil
}

// An injector holds the active faults and tracks how much of each is used up.
type injector struct {
	Faults
	matchCounts []int // for each of Files, the number of matching operations, including skipped ones
	replaced    chan struct{}
}

func newInjector(f Faults) *injector {
	f.Files = slices.Clone(f.Files)
	return &injector{Faults: f, matchCounts: make([]int, len(f.Files)), replaced: make(chan struct{})}
}

// faultFor returns the fault to inject into an operation on a file, or nil if there is none.
func (inj *injector) faultFor(op operation, name string) *FileFault {
	for n := range inj.Files {
		f := &inj.Files[n]
		if !f.affects(op) || !f.matches(name) || f.Times > 0 && inj.matchCounts[n] >= f.Skip+f.Times {
			continue
		}
		if inj.matchCounts[n]++; inj.matchCounts[n] > f.Skip {
			return f
		}
	}
	return nil
}

// allocPage allocates a page, and reports whether there was space for it.
func (inj *injector) allocPage() bool {
	if !inj.Full {
		return true
	}
	if inj.FreeBytes < pageSize {
		return false
	}
	inj.FreeBytes -= pageSize
	return true
}
