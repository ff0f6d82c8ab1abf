package monitor

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/tradepost-crm/tradepost/internal/concurrency"
	"github.com/tradepost-crm/tradepost/internal/platform"
)

const (
	diskProbeInterval = 5 * time.Second
	diskProbeTimeout  = 30 * time.Second
)

// A Disk probes the disk of a directory in the background, so that a failure is known before a user tries to save.
type Disk struct {
	dir   string
	probe func(dir string) platform.Disk
	last  atomic.Pointer[platform.Disk]
}

// NewDisk runs the first probe.
func NewDisk(dir string, probe func(dir string) platform.Disk) *Disk {
	d := &Disk{dir: dir, probe: probe}
	d.last.Store(new(probe(dir)))
	return d
}

// State returns the last result. It never blocks.
func (d *Disk) State() platform.Disk { return *d.last.Load() }

// Run repeats the probe until ctx ends.
func (d *Disk) Run(ctx context.Context) error {
	for concurrency.Sleep(ctx, diskProbeInterval) {
		timeout := time.AfterFunc(diskProbeTimeout, func() {
			d.last.Store(&platform.Disk{Err: errors.New("the disk does not respond")})
		})
		state := d.probe(d.dir)
		timeout.Stop()
		d.last.Store(&state)
	}
	return nil
}
