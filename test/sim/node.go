package sim

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/store"
)

// epoch is when a run begins, by the masters' clocks.
var epoch = time.Date(2026, 3, 2, 8, 0, 0, 0, time.UTC)

// A node holds the state common to masters and replicas: a process, a directory and a clock.
type node struct {
	sim  *simulation
	name string
	id   crm.NodeID
	site string
	role auth.Role
	dir  string
	disk *disk

	up           bool
	generation   int           // process generation; callbacks of earlier generations are dropped
	blockedUntil time.Duration // the process is blocked until this time, for example by a stalled disk
	clockOffset  time.Duration // offset from virtual time
	clockSetAt   time.Duration // when the clock was last set, or when a stopped clock resumes
	stopReason   string        // why its process ended
}

// now returns the time on the node's clock.
func (n *node) now() time.Time {
	return epoch.Add(max(n.sim.scheduler.now, n.clockSetAt) + n.clockOffset)
}

// stopClock stops the clock for d. It then resumes, behind by d.
func (n *node) stopClock(d time.Duration) {
	if n.clockSetAt <= n.sim.scheduler.now {
		n.clockSetAt = n.sim.scheduler.now + d
		n.clockOffset -= d
	}
}

// setClock sets the clock offset to d. Simulated times have no monotonic clock reading, unlike those of a
// real process. To step back by more than 5 seconds, it therefore kills the process first and restarts it
// afterward.
func (n *node) setClock(d time.Duration) {
	if n.clockSetAt > n.sim.scheduler.now {
		return // the clock is stopped
	}
	needsRestart := n.up && n.clockOffset-d > 5*time.Second
	if needsRestart {
		n.sim.crash(n, "a kill, to set its clock back", true)
	}
	n.clockOffset, n.clockSetAt = d, n.sim.scheduler.now
	if needsRestart {
		n.sim.start(n)
	}
}

func (n *node) jitter(bound time.Duration) time.Duration {
	return randomUpTo(n.sim.rngs.For("jitter "+n.name), bound-1)
}

// identity returns the identity in the node's certificate.
func (n *node) identity() auth.Identity {
	return auth.Identity{Cluster: clusterName, Role: n.role, Site: n.site, Node: uint32(n.id)}
}

// tracef adds an event of the node to the Trace.
func (n *node) tracef(format string, args ...any) {
	n.sim.trace.Addf(n.sim.scheduler.now, n.name, format, args...)
}

// after schedules do, which is dropped if the process has ended by then.
func (n *node) after(d time.Duration, do func()) {
	generation := n.generation
	n.sim.scheduler.After(d, func() { n.runWhenReady(generation, do) })
}

// runWhenReady runs do now, or when the process is no longer blocked. It drops do if the given process
// generation has ended.
func (n *node) runWhenReady(generation int, do func()) {
	switch {
	case !n.up || n.generation != generation:
	case n.blockedUntil > n.sim.scheduler.now:
		n.sim.scheduler.At(n.blockedUntil, func() { n.runWhenReady(generation, do) })
	default:
		n.run(do)
	}
}

// run calls do and turns a powerCut panic into a crash of the node.
func (n *node) run(do func()) {
	defer func() {
		switch r := recover().(type) {
		case nil:
		case powerCut:
			n.sim.crash(n, r.reason, r.kill)
		default:
			panic(r)
		}
	}()
	do()
}

// storeOptions returns the node's store options. Simulated files are small, so the initial mmap is small
// too.
func (n *node) storeOptions() store.Options {
	return store.Options{InitialMmap: 8 << 20, CheckpointBytes: 16 << 10, Disk: n.disk.hooks(), Logger: n.sim.logger(n.name)}
}

// logger returns a node's logger, which discards everything unless Options.Log is set.
func (sim *simulation) logger(name string) *slog.Logger {
	if sim.opts.Log == nil {
		return slog.New(slog.DiscardHandler)
	}
	replaceTime := func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey {
			return slog.String("at", fmt.Sprintf("%.6f", sim.scheduler.now.Seconds()))
		}
		return a
	}
	return slog.New(slog.NewTextHandler(sim.opts.Log, &slog.HandlerOptions{Level: slog.LevelDebug, ReplaceAttr: replaceTime})).With("at_node", name)
}

// diskUsage returns the total size of the node's files in bytes.
func (n *node) diskUsage() (total int64) {
	entries, err := os.ReadDir(n.dir)
	if err != nil {
		return 0
	}
	for _, e := range entries {
		if info, err := os.Stat(filepath.Join(n.dir, e.Name())); err == nil {
			total += info.Size()
		}
	}
	return total
}
