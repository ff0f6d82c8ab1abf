package main

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/store"
)

const opScrape = "scrape of a master's metrics"

// scraping measures /metrics on a master that has real replicas connected.
var scraping = section{name: "metrics", title: "Metrics", operations: []string{opScrape}, measure: (*bench).measureScrape}

func (b *bench) measureScrape(ctx context.Context) (err error) {
	c := new(cluster)
	if c.dir, err = b.subdir("scrape"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.close()) }()
	m, err := c.startFleet(ctx, b.replicas)
	if err != nil {
		return err
	}
	var body []byte
	times := make([]time.Duration, 100)
	for i := range times {
		// The replicas share the CPU with the master, and for a few seconds after joining they are busy processing
		// each other's updates. Spread the scrapes out so that they do not all fall in that period.
		time.Sleep(200 * time.Millisecond)
		began := time.Now()
		if body, err = m.scrape(ctx); err != nil {
			return err
		}
		times[i] = time.Since(began)
	}
	series, err := countSeries(body)
	if err != nil {
		return err
	}
	slices.Sort(times)
	p50, p99 := times[49], times[98]
	summary := fmt.Sprintf("%s / %s; %s series, %d kB",
		formatDuration(p50), formatDuration(p99), formatThousands(float64(series)), len(body)/1000)
	b.add(row{
		operation: fmt.Sprintf("%s, %d replicas", opScrape, b.replicas),
		clients:   1,
		ours:      summary,
		budget:    "p50 ≤ 20 ms, ≤ 20,000 series",
		met:       p50 <= 20*time.Millisecond && series <= 20_000,
	})
	return nil
}

// startFleet starts a master that serves HTTP, and returns it once its replicas are up to date. Probes
// take hours to cover a large fleet, so it populates each site's round-trip histograms directly.
func (c *cluster) startFleet(ctx context.Context, replicas int) (*member, error) {
	env := c.env(nil)
	env.NoHTTP = false
	m, err := c.join(ctx, "m1", auth.RoleMaster, headOffice, env)
	if err != nil {
		return nil, err
	}
	for i := range replicas {
		cells := []crm.Input{{Field: crm.SiteName, Value: crm.TextValue(fmt.Sprint("site-", i))}}
		op := crm.Op{Kind: crm.OpCreate, Entity: crm.EntitySite, Record: recordID(crm.EntitySite, i), Cells: cells}
		_, err := c.commitOnLeader(ctx, crm.Request{Actor: "bench", Intent: "site.add", Ops: []crm.Op{op}})
		if err != nil {
			return nil, err
		}
	}
	if _, err := m.Master().Read(ctx, crm.Consistency{Level: crm.Leader}, func(*store.Reader) error { return nil }); err != nil {
		return nil, err
	}
	for i := range replicas {
		if _, err := c.startBranch(ctx, fmt.Sprint("site-", i), nil); err != nil {
			return nil, err
		}
		for _, proto := range []string{"sync", "tcp", "udp", "browser"} {
			for n := range 10 {
				m.Master().RoundTrips().WithLabelValues(fmt.Sprint("site-", i), proto).Observe(float64(i+n) / 1000)
			}
		}
	}
	return m, poll(ctx, func() error {
		list, err := m.Master().Members(ctx)
		for _, r := range list {
			if r.Role == auth.RoleReplica && (!r.Session || r.LagRevs > 0) {
				return fmt.Errorf("%s is disconnected or lagging", r.Site)
			}
		}
		return err
	})
}

// scrape requests /metrics as Prometheus does, and returns the body without decompressing it.
func (m *member) scrape(ctx context.Context) ([]byte, error) {
	token, err := m.AdminToken()
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, "GET", "http://"+m.HTTPAddr()+"/metrics", nil)
	if err != nil {
		return nil, err
	}
	req.Header = http.Header{"Authorization": {"Bearer " + token}, "Accept": {"application/openmetrics-text;version=1.0.0"}, "Accept-Encoding": {"gzip"}}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("scrape: %s", resp.Status)
	}
	return io.ReadAll(resp.Body)
}

func countSeries(compressed []byte) (n int, err error) {
	r, err := gzip.NewReader(bytes.NewReader(compressed))
	if err != nil {
		return 0, err
	}
	text, err := io.ReadAll(r)
	for line := range bytes.Lines(text) {
		if line[0] != '#' {
			n++
		}
	}
	return n, err
}
