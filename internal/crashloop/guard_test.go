package crashloop

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/concurrency"
)

// A worker runs until the process ends.
type worker struct {
	Work
	advances   bool          // at its start
	crashAfter time.Duration // 0: never
}

type cluster struct {
	*testing.T
	dir, shared string
	alerts      []string
}

func inCluster(t *testing.T, name string, test func(*cluster)) {
	t.Run(name, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { test(&cluster{T: t, dir: t.TempDir()}) }) })
}

func (c *cluster) open(node int) *Guard {
	g := Open(Config{Path: filepath.Join(c.dir, fmt.Sprint(node)), Trials: NewTrials(), Now: time.Now,
		Logger: slog.New(slog.DiscardHandler), Alert: func(_ crm.Code, message string) { c.alerts = append(c.alerts, message) }})
	c.shared = g.Merge(c.shared)
	return g
}

// run starts the workers in order at a node, and reports whether it crashed within 30 minutes.
func (c *cluster) run(node int, workers ...worker) (crashed bool) {
	g := c.open(node)
	ctx, stop := context.WithTimeout(c.Context(), 30*time.Minute)
	defer stop()
	var atCrash []byte
	crash := sync.OnceFunc(func() { atCrash, _ = os.ReadFile(g.cfg.Path); stop() })
	var running sync.WaitGroup
	for _, w := range workers {
		running.Go(func() {
			_ = g.Do(ctx, w.Work, func(ctx context.Context) error {
				if w.advances {
					Progress(ctx)
				}
				if w.crashAfter > 0 {
					defer time.AfterFunc(w.crashAfter, crash).Stop()
				}
				<-ctx.Done()
				return nil
			})
		})
		synctest.Wait()
	}
	running.Wait()
	if g.Close(); atCrash != nil {
		if err := os.WriteFile(g.cfg.Path, atCrash, 0o600); err != nil {
			c.Fatal(err)
		}
	}
	return atCrash != nil
}

func (c *cluster) wantCrashes(want int, workers ...worker) {
	c.Helper()
	got := 0
	for got < 50 && c.run(0, workers...) {
		got++
	}
	if got != want {
		c.Fatalf("got %d crashes, want %d", got, want)
	}
}

func TestGuard(t *testing.T) {
	faulty := worker{Work: Work{Name: "faulty"}, crashAfter: time.Second}
	inCluster(t, "only the cause is suspended", func(c *cluster) {
		c.wantCrashes(3, worker{Work: Work{Name: "before"}}, faulty, worker{Work: Work{Name: "after"}})
		if len(c.alerts) != 1 || !strings.HasPrefix(c.alerts[0], "faulty is suspended") {
			c.Errorf("got the alerts %q", c.alerts)
		}
	})
	inCluster(t, "a suspension expires, doubles and ends with a retry", func(c *cluster) {
		for _, crashes := range []int{3, 1, 0, 1} {
			c.wantCrashes(crashes, faulty)
			<-time.After(time.Hour)
		}
		c.wantCrashes(1, worker{Work: Work{Name: "faulty", Version: "2"}, crashAfter: time.Second})
	})
	inCluster(t, "a late crash", func(c *cluster) { c.wantCrashes(5, worker{Work: faulty.Work, crashAfter: 100 * time.Second}) })
	inCluster(t, "progress", func(c *cluster) { c.wantCrashes(21, worker{faulty.Work, true, time.Second}) })
	inCluster(t, "routine work", func(c *cluster) { c.wantCrashes(4, worker{Work{Name: "scan", Routine: true}, false, time.Second}) })
	inCluster(t, "a group", func(c *cluster) {
		var runs []worker
		for i := range 16 {
			runs = append(runs, worker{Work{Name: fmt.Sprint(i), Group: "workflow"}, false, time.Second})
		}
		c.wantCrashes(5, runs...)
	})
	inCluster(t, "masters count together", func(c *cluster) {
		for node := range 4 {
			if crashed := c.run(node, faulty); crashed != (node < 3) {
				c.Errorf("master %d: crashed is %t", node, crashed)
			}
			c.open(node).Close()
		}
	})
	inCluster(t, "daily power cuts", func(c *cluster) {
		for day := range 30 {
			if !c.run(0, faulty) {
				c.Fatal("suspended on day", day)
			}
			c.open(0).Close()
			<-time.After(24 * time.Hour)
		}
	})
	inCluster(t, "a panic", func(c *cluster) {
		g := c.open(0)
		defer g.Close()
		if err := g.Do(c.Context(), faulty.Work, func(context.Context) error { panic("test") }); err != concurrency.ErrPanic {
			c.Errorf("got %v", err)
		}
	})
}
