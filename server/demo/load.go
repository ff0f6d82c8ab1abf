package demo

import (
	"context"
	"encoding/hex"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/discovery"
	"github.com/tradepost-crm/tradepost/crm/fleet/planfile"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/store"
)

// A Load is a set of simulated clients in several cities. They create and read accounts over the simulated
// WAN, at the nodes that service discovery selects.
type Load struct {
	c       *Cluster
	offices []*office
}

// NewLoad creates a service account for the clients of each city. It also creates a site and a territory
// for each city that has no branch.
func (c *Cluster) NewLoad(ctx context.Context, cities []string) (*Load, error) {
	if err := c.publish(ctx); err != nil {
		return nil, err
	}
	l := &Load{c: c}
	for _, city := range cities {
		o, err := c.openOffice(ctx, city)
		if err != nil {
			return nil, fmt.Errorf("set up clients in %s: %w", city, err)
		}
		l.offices = append(l.offices, o)
	}
	return l, c.Settle(ctx)
}

func (c *Cluster) openOffice(ctx context.Context, city string) (*office, error) {
	place, err := c.net.Matrix().Find(city)
	if err != nil {
		return nil, badOption("clients", "%v", err)
	}
	o := &office{site: siteName(place.City), desk: c.deskAt(place, siteName(place.City)+"-clients")}
	defer o.desk.Close()
	if _, err := c.Member(o.site); err != nil {
		if err := c.AddTerritory(ctx, o.site, place.City); err != nil {
			return nil, err
		}
		if err := c.AddSite(ctx, o.site, place, o.site); err != nil {
			return nil, err
		}
	}
	if o.token, err = auth.NewBearer(c.random()); err != nil {
		return nil, err
	}
	admin, err := o.desk.To(c.Masters()[0])
	if err != nil {
		return nil, err
	}
	name, hash := "clients-"+o.site, auth.HashBearer(o.token)
	if _, err := admin.Create(ctx, "right", api.Fields{"role": name, "entity": "account", "read": "all", "create": "all"}, 0); err != nil {
		return nil, err
	}
	_, err = admin.Create(ctx, "connector", api.Fields{"name": name, "roles": []string{name}, "site": o.site,
		"started": c.now().UTC(), "until": c.now().UTC().AddDate(0, 1, 0), "token_hash": hex.EncodeToString(hash[:])}, 0)
	return o, err
}

// Run generates load until ctx is done, and then waits for the requests in flight. Each client waits for
// pause after each account.
func (l *Load) Run(ctx context.Context, pause time.Duration) {
	var working sync.WaitGroup
	for _, o := range l.offices {
		defer o.desk.Close()
		for i := range clientsPerOffice {
			working.Go(func() { o.work(ctx, fmt.Sprintf("%s-%d", o.site, i+1), pause) })
		}
		working.Go(func() { every(ctx, probeEvery, func() { o.probe(ctx) }) })
	}
	working.Wait()
}

// LoadStats summarizes the requests of one site's clients since the Load started.
type Tally struct {
	Site      string
	Requests  int
	Failures  []error
	Edits     int             // acknowledged edits
	Lost      int             // acknowledged edits that the masters do not have
	At        string          // name of the node that served the last read
	First     float64         // median latency of the first few reads, in milliseconds
	Last      float64         // median latency of the last few reads, in milliseconds
	Predicted planfile.Change // latency predicted by the most recently applied plan; zero if there is no prediction
}

// lossTimeout is how long an edit may take to reach the masters before it counts as lost.
const lossTime = time.Minute

// Stats returns the statistics of each site. To count lost edits, it looks up every acknowledged edit at
// the leader.
func (l *Load) Tallies(ctx context.Context) (out []Tally, err error) {
	s, err := l.c.Rollout(ctx)
	if err != nil {
		return nil, err
	}
	for _, o := range l.offices {
		t, made := o.tally()
		t.Lost = len(l.c.missing(ctx, made))
		if s.Plan != nil {
			for _, r := range s.Plan.Move.Routes {
				if r.Office == o.site && r.Role == string(discovery.Platform) {
					t.Predicted = r.Millis
				}
			}
		}
		out = append(out, t)
	}
	return out, ctx.Err()
}

// missing returns the accounts in ids that do not reach the leader within lossTimeout.
func (c *Cluster) missing(ctx context.Context, ids []crm.RecordID) []crm.RecordID {
	ctx, cancel := context.WithTimeout(ctx, lossTime)
	defer cancel()
	every(ctx, pollEvery, func() {
		err := c.read(ctx, func(r *store.Reader) error {
			ids = slices.DeleteFunc(ids, func(id crm.RecordID) bool {
				rec, err := r.Record(r.Schema().Entity("account").ID, id)
				return err == nil && rec != nil
			})
			return nil
		})
		if err == nil && len(ids) == 0 {
			cancel()
		}
	})
	return ids
}

// Report writes the statistics to w after each rollout, until ctx is done.
func (l *Load) Report(ctx context.Context, w io.Writer) {
	ended, told := 0, 0
	every(ctx, 5*time.Second, func() {
		if ended > told { // one poll after the rollout ended, so that the last reads used the new placement
			if tallies, err := l.Tallies(ctx); err == nil {
				told = ended
				fmt.Fprintf(w, "\nClient statistics after rollout %d:\n", told)
				WriteTallies(w, tallies)
			}
		}
		if s, err := l.c.Rollout(ctx); err == nil && !s.State.Active() {
			ended = s.Serial
		}
	})
}

// WriteStats writes the statistics as a table. The predicted latency is the network round trip only; the
// measured latency covers a complete read.
func WriteTallies(w io.Writer, tallies []Tally) {
	const line = "%-16s %-16s %8v %6v %6v %5v %9v %9v %9v\n"
	fmt.Fprintf(w, line, "CLIENT SITE", "SERVED BY", "REQUESTS", "FAILED", "EDITS", "LOST", "INITIAL", "PREDICTED", "MEASURED")
	figure := func(ms float64) string { return fmt.Sprintf("%.1f ms", ms) }
	for _, t := range tallies {
		predicted := "-"
		if t.Predicted != (planfile.Change{}) {
			predicted = figure(t.Predicted.After)
		}
		fmt.Fprintf(w, line, t.Site, t.At, t.Requests, len(t.Failures), t.Edits, t.Lost, figure(t.First), predicted, figure(t.Last))
		if len(t.Failures) > 0 {
			fmt.Fprintf(w, "  first failure: %v\n", t.Failures[0])
		}
	}
}
