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

// A Load is clients in some cities who write and read accounts over the simulated WAN, wherever discovery sends them.
type Load struct {
	c       *Cluster
	offices []*office
}

// NewLoad gives each city a site with a territory, unless it has one, and a connector for its clients.
func (c *Cluster) NewLoad(ctx context.Context, cities []string) (*Load, error) {
	if err := c.publish(ctx); err != nil {
		return nil, err
	}
	l := &Load{c: c}
	for _, city := range cities {
		o, err := c.openOffice(ctx, city)
		if err != nil {
			return nil, fmt.Errorf("clients in %s: %w", city, err)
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

// Run works until ctx ends, and returns when the last request is answered. Each client pauses between two accounts.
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

// A Tally is how the clients of one site have fared since the Load began.
type Tally struct {
	Site      string
	Requests  int
	Failures  []error
	Edits     int             // that were acknowledged
	Lost      int             // of them: the masters do not have them
	At        string          // the node that has answered last
	First     float64         // milliseconds that the first few reads took, the median
	Last      float64         // and the last few
	Predicted planfile.Change // by the plan that was applied last; zero if it says nothing
}

// lossTime is how long an edit may take to the masters before it counts as lost.
const lossTime = time.Minute

// Tallies looks for every edit that was acknowledged until now at the leader.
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

// missing returns those of the accounts that do not come to the leader in time.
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

// Report writes the tallies after each rollout, until ctx ends.
func (l *Load) Report(ctx context.Context, w io.Writer) {
	ended, told := 0, 0
	every(ctx, 5*time.Second, func() {
		if ended > told { // a look later, so that the last reads are those of the new fleet
			if tallies, err := l.Tallies(ctx); err == nil {
				told = ended
				fmt.Fprintf(w, "\nThe clients after rollout %d:\n", told)
				WriteTallies(w, tallies)
			}
		}
		if s, err := l.c.Rollout(ctx); err == nil && !s.State.Active() {
			ended = s.Serial
		}
	})
}

// WriteTallies writes a table. What is predicted is the line's round trip; what is measured is a whole read.
func WriteTallies(w io.Writer, tallies []Tally) {
	const line = "%-16s %-16s %8v %6v %6v %5v %9v %9v %9v\n"
	fmt.Fprintf(w, line, "CLIENTS IN", "SERVED AT", "REQUESTS", "FAILED", "EDITS", "LOST", "AT FIRST", "PREDICTED", "MEASURED")
	figure := func(ms float64) string { return fmt.Sprintf("%.1f ms", ms) }
	for _, t := range tallies {
		predicted := "-"
		if t.Predicted != (planfile.Change{}) {
			predicted = figure(t.Predicted.After)
		}
		fmt.Fprintf(w, line, t.Site, t.At, t.Requests, len(t.Failures), t.Edits, t.Lost, figure(t.First), predicted, figure(t.Last))
		if len(t.Failures) > 0 {
			fmt.Fprintf(w, "  the first failure: %v\n", t.Failures[0])
		}
	}
}
