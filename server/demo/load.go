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
	"github.com/tradepost-crm/tradepost/fleet/discovery"
	"github.com/tradepost-crm/tradepost/fleet/planfile"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/store"
)

// A Load is a set of simulated clients in several cities. They create and read accounts over the simulated
// WAN, at the nodes that service discovery selects.
type Load struct {
	c      *Cluster
	groups []*clientGroup
}

// NewLoad creates a service account for the clients of each city. It also creates a site and a territory
// for each city that has no branch.
func (c *Cluster) NewLoad(ctx context.Context, cities []string) (*Load, error) {
	if err := c.publishURLs(ctx); err != nil {
		return nil, err
	}
	l := &Load{c: c}
	for _, city := range cities {
		group, err := c.newClientGroup(ctx, city)
		if err != nil {
			return nil, fmt.Errorf("set up clients in %s: %w", city, err)
		}
		l.groups = append(l.groups, group)
	}
	return l, c.Converge(ctx)
}

func (c *Cluster) newClientGroup(ctx context.Context, city string) (*clientGroup, error) {
	location, err := c.net.Matrix().Find(city)
	if err != nil {
		return nil, badOption("clients", "%v", err)
	}
	group := &clientGroup{site: siteName(location.City), workstation: c.workstationAt(location, siteName(location.City)+"-clients")}
	defer group.workstation.Close()
	if _, err := c.Member(group.site); err != nil {
		if err := c.AddTerritory(ctx, group.site, location.City); err != nil {
			return nil, err
		}
		if err := c.AddSite(ctx, group.site, location, group.site); err != nil {
			return nil, err
		}
	}
	if group.token, err = auth.NewBearer(c.random()); err != nil {
		return nil, err
	}
	admin, err := group.workstation.Client(c.Masters()[0])
	if err != nil {
		return nil, err
	}
	name, hash := "clients-"+group.site, auth.HashBearer(group.token)
	if _, err := admin.Records().Create(ctx, "permission", api.Fields{"role": name, "entity": "account", "read": "all", "create": "all"}, 0); err != nil {
		return nil, err
	}
	_, err = admin.Records().Create(ctx, "service_account", api.Fields{"name": name, "roles": []string{name}, "site": group.site,
		"started": c.now().UTC(), "until": c.now().UTC().AddDate(0, 1, 0), "token_hash": hex.EncodeToString(hash[:])}, 0)
	return group, err
}

// Run generates load until ctx is done, and then waits for the requests in flight. Each client waits for
// pause after each account.
func (l *Load) Run(ctx context.Context, pause time.Duration) {
	var wg sync.WaitGroup
	for _, group := range l.groups {
		defer group.workstation.Close()
		for i := range clientsPerGroup {
			wg.Go(func() { group.runClient(ctx, fmt.Sprintf("%s-%d", group.site, i+1), pause) })
		}
		wg.Go(func() { repeatUntilDone(ctx, probeInterval, func() { group.probe(ctx) }) })
	}
	wg.Wait()
}

// LoadStats summarizes the requests of one site's clients since the Load started.
type LoadStats struct {
	Site                string
	Requests            int
	Failures            []error
	Edits               int             // acknowledged edits
	Lost                int             // acknowledged edits that the masters do not have
	ServedBy            string          // name of the node that served the last read
	InitialMedianMillis float64         // median latency of the first few reads, in milliseconds
	RecentMedianMillis  float64         // median latency of the last few reads, in milliseconds
	Predicted           planfile.Change // latency predicted by the most recently applied plan; zero if there is no prediction
}

// lossTimeout is how long an edit may take to reach the masters before it counts as lost.
const lossTimeout = time.Minute

// Stats returns the statistics of each site. To count lost edits, it looks up every acknowledged edit at
// the leader.
func (l *Load) Stats(ctx context.Context) (out []LoadStats, err error) {
	s, err := l.c.Rollout(ctx)
	if err != nil {
		return nil, err
	}
	for _, group := range l.groups {
		siteStats, created := group.stats()
		siteStats.Lost = len(l.c.missingAccounts(ctx, created))
		if s.Plan != nil {
			for _, r := range s.Plan.Move.Routes {
				if r.Office == group.site && r.Role == string(discovery.Platform) {
					siteStats.Predicted = r.Millis
				}
			}
		}
		out = append(out, siteStats)
	}
	return out, ctx.Err()
}

// missingAccounts returns the accounts in ids that do not reach the leader within lossTimeout.
func (c *Cluster) missingAccounts(ctx context.Context, ids []crm.RecordID) []crm.RecordID {
	ctx, cancel := context.WithTimeout(ctx, lossTimeout)
	defer cancel()
	repeatUntilDone(ctx, pollInterval, func() {
		err := c.readAtLeader(ctx, func(r *store.Reader) error {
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

// ReportAfterRollouts writes the statistics to w after each rollout, until ctx is done.
func (l *Load) ReportAfterRollouts(ctx context.Context, w io.Writer) {
	endedSerial, reportedSerial := 0, 0
	repeatUntilDone(ctx, 5*time.Second, func() {
		if endedSerial > reportedSerial { // one poll after the rollout ended, so that the last reads used the new placement
			if stats, err := l.Stats(ctx); err == nil {
				reportedSerial = endedSerial
				fmt.Fprintf(w, "\nClient statistics after rollout %d:\n", reportedSerial)
				WriteStats(w, stats)
			}
		}
		if s, err := l.c.Rollout(ctx); err == nil && !s.State.Active() {
			endedSerial = s.Serial
		}
	})
}

// WriteStats writes the statistics as a table. The predicted latency is the network round trip only; the
// measured latency covers a complete read.
func WriteStats(w io.Writer, stats []LoadStats) {
	const lineFormat = "%-16s %-16s %8v %6v %6v %5v %9v %9v %9v\n"
	fmt.Fprintf(w, lineFormat, "CLIENT SITE", "SERVED BY", "REQUESTS", "FAILED", "EDITS", "LOST", "INITIAL", "PREDICTED", "MEASURED")
	formatMillis := func(ms float64) string { return fmt.Sprintf("%.1f ms", ms) }
	for _, siteStats := range stats {
		predicted := "-"
		if siteStats.Predicted != (planfile.Change{}) {
			predicted = formatMillis(siteStats.Predicted.After)
		}
		initial, recent := formatMillis(siteStats.InitialMedianMillis), formatMillis(siteStats.RecentMedianMillis)
		fmt.Fprintf(w, lineFormat, siteStats.Site, siteStats.ServedBy, siteStats.Requests, len(siteStats.Failures),
			siteStats.Edits, siteStats.Lost, initial, predicted, recent)
		if len(siteStats.Failures) > 0 {
			fmt.Fprintf(w, "  first failure: %v\n", siteStats.Failures[0])
		}
	}
}
