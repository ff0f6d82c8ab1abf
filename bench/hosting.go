package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"runtime/debug"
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
	opOrgCreate     = "create an organization, until its invitation link"
	opOrgWake       = "first request to an idle organization; the limit applies to p99"
	opOrgMemory     = "peak memory of the host"
	opOrgDisk       = "files of an idle organization with one user and one account, the largest"
	opOrgFlood      = "read p99 of one organization while another is flooded"
	opOrgFloodAlone = "read p99 of one organization while another is flooded and the rest are idle"

	orgAccounts  = 2000 // in each active organization
	floodClients = 256
)

var hosting = section{
	name:       "hosting",
	title:      "Hosting",
	operations: []string{opOrgCreate, opOrgWake, opOrgMemory, opOrgDisk, opOrgFlood, opOrgFloodAlone},
	measure:    (*bench).measureHosting,
}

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

// addAccounts creates 200 accounts in one edit. It formats the JSON itself, because marshaling it would take more
// processor time than the host needs to refuse it.
func (t *tenant) addAccounts(ctx context.Context, batch int) error {
	const count = 200
	body, now := append(make([]byte, 0, count*128), `{"intent":"account.create","ops":[`...), time.Now()
	for i := range count {
		id, n := crm.NewRecordID(now, rand.Reader), batch*count+i
		body = fmt.Appendf(body, `{"op":"create","entity":"account","record":"%s","fields":{"name":"Company %d"}},`, id, n)
	}
	return t.Do(ctx, "POST", "/api/v1/mutations", json.RawMessage(append(body[:len(body)-1], "]}"...)), nil)
}

func (t *tenant) fill(ctx context.Context) (err error) {
	for batch := 0; batch < orgAccounts/200 && err == nil; batch++ {
		err = t.addAccounts(ctx, batch)
	}
	return err
}

func (t *tenant) report(ctx context.Context, _ int) error {
	_, _, err := t.Reports().Run(ctx, api.ReportQuery{Entity: "account", Group: "name", Measure: "count"})
	return err
}

// guessPassword makes a failing sign-in from a random loopback address, which evades the limits per address and user.
func (t *tenant) guessPassword(ctx context.Context, hostAddr string) error {
	from := net.IP{127, 0, 0, 0}
	rand.Read(from[1:])
	from[3] = from[3]&0x7f | 1 // neither the network nor the broadcast address
	dial := func(ctx context.Context, network, _ string) (net.Conn, error) {
		return (&net.Dialer{LocalAddr: &net.TCPAddr{IP: from}}).DialContext(ctx, network, hostAddr)
	}
	c := client.Client{BaseURL: t.BaseURL, HTTP: &http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}}
	err := c.Do(ctx, "POST", "/api/v1/session", map[string]string{"email": rand.Text() + "@example.com", "password": rand.Text()}, nil)
	if crm.CodeOf(err) == crm.CodeUnauthorized {
		return nil
	}
	return err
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

func p99Of(sorted []time.Duration) time.Duration { return sorted[len(sorted)*99/100] }

func formatSpread(times []time.Duration) string {
	return fmt.Sprintf("p50 %s, p99 %s, max %s", formatDuration(times[len(times)/2]), formatDuration(p99Of(times)), formatDuration(times[len(times)-1]))
}

func (b *bench) measureHosting(ctx context.Context) (err error) {
	defer debug.SetGCPercent(debug.SetGCPercent(2000)) // the collections of this process would count as latency of the host
	bin, err := e2e.Build(ctx, b.dir, "-C", "..")      // this module lacks the dependencies of the CLI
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
	b.note("one host process with default settings and %s organizations. %d are active: "+
		"each has %s accounts and gets 4 requests per second (the mix: a read, a scan, a search and an edit). "+
		"Meanwhile, each idle one is opened by an edit, one after another. "+
		"The floods come first; each has %d clients without pauses, "+
		"each sign-in comes from a new address, and the ratio is that of the worst flood. "+
		"One client reads up to 90 times per second and waits for each response, so a pause of the host counts as one slow read",
		formatThousands(float64(b.orgs)), len(active), formatThousands(orgAccounts), floodClients)
	times, err := timeEach(tenants, 8, func(t *tenant) (err error) {
		if _, err = h.Operator.Orgs().Create(ctx, api.NewOrg{Name: t.name, Admin: "ana@example.com"}); err == nil {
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
	if err := b.measureFloods(ctx, active, strings.TrimPrefix(h.Operator.BaseURL, "http://")); err != nil {
		return err
	}
	if err := b.measureWaking(ctx, active, idle); err != nil {
		return err
	}
	return b.measureFootprint(h, idle)
}

func (t *tenant) addAccount(ctx context.Context) error {
	r, err := t.Records().Create(ctx, "account", api.Fields{"name": "First"}, 0)
	if err == nil {
		t.account = r.Item.ID
	}
	return err
}

// whileActive calls f while each tenant gets 4 requests per second.
func whileActive(ctx context.Context, tenants []*tenant, f func() error) error {
	var load errgroup.Group
	var stop atomic.Bool
	for i, t := range tenants {
		load.Go(func() (err error) {
			time.Sleep(time.Second * time.Duration(i) / time.Duration(len(tenants))) // spreads the requests over each second
			for err == nil && !stop.Load() {
				_, err = timeAtRate(4, time.Second, func(n int) error { return t.work(ctx, n) })
			}
			return err
		})
	}
	err := f()
	stop.Store(true)
	return errors.Join(err, load.Wait())
}

// A flood is a kind of request that many clients repeat.
type flood struct {
	name    string
	request func(ctx context.Context, n int) error
}

// during calls f while the flood runs, and describes what became of its requests.
func (fl flood) during(ctx context.Context, f func() error) (summary string, err error) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var clients errgroup.Group
	var served, refused atomic.Int64
	for n := range floodClients {
		clients.Go(func() error {
			for ; ; n++ {
				switch err := fl.request(ctx, n); {
				case ctx.Err() != nil:
					return nil
				case err == nil:
					served.Add(1)
				case slices.Contains([]crm.Code{api.CodeRateLimited, api.CodeConcurrencyLimit, crm.CodeUnavailable}, crm.CodeOf(err)):
					refused.Add(1)
				default:
					return err
				}
			}
		})
	}
	err = f()
	stop()
	err = errors.Join(err, clients.Wait())
	return fmt.Sprintf("flood of %s, %d served and %d refused", fl.name, served.Load(), refused.Load()), err
}

// measureFloods measures both baselines first, because requests of a flood stay queued after it has ended.
func (b *bench) measureFloods(ctx context.Context, active []*tenant, hostAddr string) error {
	flooded, reader, others := active[0], active[1], active[2:]
	timeReads := func(load []*tenant) (reads []time.Duration, err error) {
		err = whileActive(ctx, load, func() (err error) {
			reads, err = timeAtRate(90, b.idleDuration, func(int) error { return reader.read(ctx) })
			return err
		})
		return reads, err
	}
	cases := []struct {
		operation string
		load      []*tenant
		baseline  []time.Duration
	}{{operation: opOrgFlood, load: others}, {operation: opOrgFloodAlone}}
	for i := range cases {
		var err error
		if cases[i].baseline, err = timeReads(cases[i].load); err != nil {
			return err
		}
	}
	floods := []flood{{"the mix", flooded.work}, {"reports", flooded.report},
		{"sign-ins", func(ctx context.Context, _ int) error { return flooded.guessPassword(ctx, hostAddr) }}, {"edits of 200 records", flooded.addAccounts}}
	times := func(v float64) string { return formatNumber(v) + "×" }
	for _, c := range cases {
		var worst time.Duration
		var results []string
		for _, fl := range floods {
			var reads []time.Duration
			summary, err := fl.during(ctx, func() (err error) {
				reads, err = timeReads(c.load)
				return err
			})
			if err != nil {
				return err
			}
			worst, results = max(worst, p99Of(reads)), append(results, formatSpread(reads)+": "+summary)
		}
		ratio := float64(worst) / float64(p99Of(c.baseline))
		out := row{
			operation: c.operation,
			clients:   floodClients,
			ours:      strings.Join(results, "<br>"),
			peers:     []string{"without a flood: " + formatSpread(c.baseline)},
			ratio:     times(ratio),
		}
		b.add(atMost(out, ratio, 3, 2, times))
	}
	return nil
}

func (b *bench) measureWaking(ctx context.Context, active, idle []*tenant) error {
	return whileActive(ctx, active, func() error {
		times, err := timeEach(idle, 1, func(t *tenant) error { return t.addAccount(ctx) })
		out := row{operation: opOrgWake, clients: 1, ours: formatSpread(times)}
		b.add(atMost(out, p99Of(times), 500*time.Millisecond, 200*time.Millisecond, formatDuration))
		return err
	})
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
