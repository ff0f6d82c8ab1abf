package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/test/e2e"
)

const (
	opOrgCreate = "create an organization, until its invitation link"
	opOrgWake   = "first request to an idle organization; the limit applies to p99"
	opOrgMemory = "peak memory of the host"
	opOrgDisk   = "files of an idle organization with one user and one account, the largest"
	opOrgFlood  = "read p99 of one organization while another is flooded"

	orgAccounts  = 2000 // in each active organization
	floodClients = 256
)

var hosting = section{name: "hosting", title: "Hosting", operations: []string{opOrgCreate, opOrgWake, opOrgMemory, opOrgDisk, opOrgFlood}, measure: (*bench).measureHosting}

// A tenant is an organization and the ID of one of its accounts.
type tenant struct {
	*client.Client
	name, account string
}

func (t *tenant) read(ctx context.Context) error {
	return t.Do(ctx, "GET", "/api/v1/account/"+t.account, nil, nil)
}

// work makes the nth request of a mix of reads, scans, searches and edits.
func (t *tenant) work(ctx context.Context, n int) error {
	switch n % 4 {
	case 0:
		return t.Do(ctx, "GET", "/api/v1/account?filter="+url.QueryEscape(`description == "none"`), nil, nil)
	case 1:
		return t.Do(ctx, "GET", "/api/v1/search?q=company", nil, nil)
	case 2:
		return t.Do(ctx, "POST", "/api/v1/account", api.Fields{"name": rand.Text()}, nil)
	}
	return t.read(ctx)
}

func (t *tenant) fill(ctx context.Context) error {
	var ops []crm.OpJSON
	for i := range orgAccounts {
		ops = append(ops, crm.OpJSON{Op: "create", Entity: "account", Record: crm.NewRecordID(time.Now(), rand.Reader).String(),
			Fields: map[string]json.RawMessage{"name": fmt.Appendf(nil, `"Company %d"`, i)}})
	}
	for batch := range slices.Chunk(ops, 200) {
		if err := t.Do(ctx, "POST", "/api/v1/mutations", map[string]any{"intent": "account.create", "ops": batch}, nil); err != nil {
			return err
		}
	}
	return nil
}

// timeEach calls f for each tenant, with the given number of calls at once, and returns the sorted durations.
func timeEach(tenants []*tenant, clients int, f func(*tenant) error) ([]time.Duration, error) {
	var g errgroup.Group
	g.SetLimit(clients)
	times := make([]time.Duration, len(tenants))
	for i, t := range tenants {
		g.Go(func() error {
			defer func(start time.Time) { times[i] = time.Since(start) }(time.Now())
			return f(t)
		})
	}
	err := g.Wait()
	slices.Sort(times)
	return times, err
}

// timeAtRate calls f perSecond times per second for d, and returns the sorted durations.
func timeAtRate(perSecond int, d time.Duration, f func(n int) error) (times []time.Duration, err error) {
	tick := time.NewTicker(time.Second / time.Duration(perSecond))
	defer tick.Stop()
	for end := time.Now().Add(d); err == nil && time.Now().Before(end); <-tick.C {
		start := time.Now()
		err = f(len(times))
		times = append(times, time.Since(start))
	}
	slices.Sort(times)
	return times, err
}

func formatSpread(times []time.Duration) string {
	return fmt.Sprintf("p50 %s, p99 %s, max %s", formatDuration(times[len(times)/2]), formatDuration(times[len(times)*99/100]), formatDuration(times[len(times)-1]))
}

func (b *bench) measureHosting(ctx context.Context) (err error) {
	bin, err := e2e.Build(ctx, b.dir, "-C", "..") // this module lacks the dependencies of the CLI
	if err != nil {
		return err
	}
	h, err := e2e.NewHost(bin, b.dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, h.Stop()) }()
	if err := h.Start(ctx); err != nil {
		return err
	}
	tenants := make([]*tenant, b.orgs)
	for i := range tenants {
		tenants[i] = &tenant{name: fmt.Sprint("org", i)}
	}
	active, idle := tenants[:max(2, b.orgs/20)], tenants[max(2, b.orgs/20):]
	b.note("one host process with default settings and %s organizations. %d are active: each has %s accounts and gets 4 requests per second (a read, a scan, a search and an edit). "+
		"Meanwhile, each idle one is opened by an edit, one after another. The flood comes first, and is the same mix from %d clients without pauses",
		formatThousands(float64(b.orgs)), len(active), formatThousands(orgAccounts), floodClients)
	times, err := timeEach(tenants, 8, func(t *tenant) (err error) {
		if _, err = h.Orgs.Create(ctx, api.NewOrg{Name: t.name, Admin: "ana@example.com"}); err == nil {
			t.Client, err = h.OrgClient(t.name)
		}
		return err
	})
	if err != nil {
		return err
	}
	b.add(row{operation: opOrgCreate, clients: 8, ours: formatSpread(times)})
	if _, err := timeEach(active, 2, func(t *tenant) error { return cmp.Or(t.addAccount(ctx), t.fill(ctx)) }); err != nil {
		return err
	}
	if err := b.measureFlood(ctx, active[0], active[1]); err != nil {
		return err
	}
	if err := b.measureWaking(ctx, active, idle); err != nil {
		return err
	}
	return b.measureFootprint(h, idle)
}

func (t *tenant) addAccount(ctx context.Context) error {
	r, err := t.Create(ctx, "account", api.Fields{"name": "First"}, 0)
	if err == nil {
		t.account = r.Item.ID
	}
	return err
}

func (b *bench) measureFlood(ctx context.Context, flooded, other *tenant) error {
	readP99 := func() (time.Duration, error) {
		times, err := timeAtRate(90, b.idleDuration, func(int) error { return other.read(ctx) })
		return times[len(times)*99/100], err
	}
	calm, err := readP99()
	if err != nil {
		return err
	}
	var flood errgroup.Group
	var stop atomic.Bool
	var served, limited atomic.Int64
	for n := range floodClients {
		flood.Go(func() error {
			for ; !stop.Load(); n++ {
				switch err := flooded.work(ctx, n); {
				case err == nil:
					served.Add(1)
				case crm.CodeOf(err) == api.CodeRateLimited:
					limited.Add(1)
				default:
					return err
				}
			}
			return nil
		})
	}
	during, err := readP99()
	stop.Store(true)
	err = errors.Join(err, flood.Wait())
	ratio, times := float64(during)/float64(calm), func(v float64) string { return formatNumber(v) + "×" }
	b.add(atMost(row{operation: opOrgFlood, clients: floodClients, ours: fmt.Sprintf("%s; of the flood, %d requests were served and %d refused", formatDuration(during), served.Load(), limited.Load()),
		peers: []string{"without the flood: " + formatDuration(calm)}, ratio: times(ratio)}, ratio, 3, 2, times))
	return err
}

func (b *bench) measureWaking(ctx context.Context, active, idle []*tenant) error {
	var load errgroup.Group
	var stop atomic.Bool
	for i, t := range active {
		load.Go(func() (err error) {
			time.Sleep(time.Second * time.Duration(i) / time.Duration(len(active))) // spreads the requests over each second
			for err == nil && !stop.Load() {
				_, err = timeAtRate(4, time.Second, func(n int) error { return t.work(ctx, n) })
			}
			return err
		})
	}
	times, err := timeEach(idle, 1, func(t *tenant) error { return t.addAccount(ctx) })
	stop.Store(true)
	b.add(atMost(row{operation: opOrgWake, clients: 1, ours: formatSpread(times)}, times[len(times)*99/100], 500*time.Millisecond, 200*time.Millisecond, formatDuration))
	return errors.Join(err, load.Wait())
}

// measureFootprint stops the host.
func (b *bench) measureFootprint(h *e2e.Host, idle []*tenant) error {
	mebibytes := func(n int64) string { return formatNumber(float64(n)/(1<<20)) + " MiB" }
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", h.PID()))
	_, peak, _ := strings.Cut(string(status), "VmHWM:")
	var kibibytes, largest int64
	if _, scanErr := fmt.Sscan(peak, &kibibytes); scanErr != nil {
		return cmp.Or(err, scanErr)
	}
	b.add(atMost(row{operation: opOrgMemory, ours: mebibytes(kibibytes<<10) + " resident, including mapped files"}, kibibytes<<10, 2<<30, 1<<30, mebibytes))
	err = h.Stop()
	for _, t := range idle {
		var size int64
		err = cmp.Or(err, filepath.Walk(filepath.Join(h.Dir, "orgs", t.name), func(_ string, info fs.FileInfo, err error) error {
			if err == nil {
				size += max(info.Size(), 4096)
			}
			return err
		}))
		largest = max(largest, size)
	}
	b.add(atMost(row{operation: opOrgDisk, ours: mebibytes(largest)}, largest, 5<<20, 4<<20, mebibytes))
	return err
}
