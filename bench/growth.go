package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	opGrowthPoint      = "growth: point read"
	opGrowthList       = "growth: indexed list of 50 accounts"
	opGrowthSearch     = "growth: search for a phone number"
	opGrowthWrite      = "growth: durable write"
	opGrowthReport     = "growth: revenue report, per 1,000 records"
	opGrowthReportCold = "growth: first revenue report, per 1,000 records"
	opGrowthBootstrap  = "growth: bootstrap, per 1,000 records"
)

// growth measures how the cost of operations at a replica depends on the number of records.
var growth = section{
	name:       "growth",
	title:      "Growth with records",
	operations: []string{opGrowthPoint, opGrowthList, opGrowthSearch, opGrowthWrite, opGrowthReport, opGrowthReportCold, opGrowthBootstrap},
	measure:    (*bench).measureGrowth,
}

// maxGrowth is how many times its cost at the smallest size an operation may cost at a larger one.
const maxGrowth = 2

// A sizedBranch is an offline replica with the data set at one of the sizes.
type sizedBranch struct {
	*fixture
	name      string
	records   int
	bootstrap time.Duration
	revenue   reportCase
	columns   *store.Columns
}

func (b *bench) measureGrowth(ctx context.Context) (err error) {
	var branches []*sizedBranch
	for _, records := range b.growthRecords {
		c := new(cluster)
		defer func() { err = errors.Join(err, c.close()) }()
		s, err := b.startSizedBranch(ctx, c, records)
		if err != nil {
			return fmt.Errorf("%d records: %w", records, err)
		}
		branches = append(branches, s)
	}
	b.note("times are p50 for one client, with the sizes taking turns. " +
		"Before the point reads and the searches, their pages are loaded into the page cache. " +
		"The ratio is the cost relative to the smallest size.")
	for _, op := range []struct {
		name      string
		perRecord bool
		run       func(*sizedBranch, context.Context) error
	}{
		{opGrowthPoint, false, func(s *sizedBranch, ctx context.Context) error { return s.read(ctx, s.readRandomContact) }},
		{opGrowthList, false, (*sizedBranch).listAccounts},
		{opGrowthSearch, false, (*sizedBranch).searchPhone},
		{opGrowthReport, true, func(s *sizedBranch, ctx context.Context) error { return s.reportRevenue(ctx, s.columns) }},
		{opGrowthReportCold, true, func(s *sizedBranch, ctx context.Context) error { return s.reportRevenue(ctx, store.NewColumns(0)) }},
		{opGrowthWrite, false, func(s *sizedBranch, ctx context.Context) error {
			_, err := s.branch.Commit(ctx, newActivity(s.bigAccount(), activityBody))
			return err
		}},
	} {
		if !b.selected(op.name) {
			continue
		}
		for _, s := range branches {
			if err := s.warmUp(ctx, op.name); err != nil {
				return err
			}
		}
		r, err := b.compare(ctx, op.name, 1, mapSlice(branches, func(s *sizedBranch) engine {
			return engine{s.name, func(ctx context.Context, _ int) error { return op.run(s, ctx) }}
		})...)
		if err != nil {
			return err
		}
		b.addGrowth(op.name, branches, op.perRecord, func(s *sizedBranch) time.Duration { return r.measurements[s.name].p50 })
	}
	if b.selected(opGrowthBootstrap) {
		b.addGrowth(opGrowthBootstrap, branches, true, func(s *sizedBranch) time.Duration { return s.bootstrap })
	}
	return nil
}

// addGrowth adds a row for each size.
func (b *bench) addGrowth(operation string, branches []*sizedBranch, perRecord bool, took func(*sizedBranch) time.Duration) {
	cost := func(s *sizedBranch) time.Duration {
		if perRecord {
			return took(s) * 1000 / time.Duration(s.records)
		}
		return took(s)
	}
	for i, s := range branches {
		ratio := float64(cost(s)) / float64(cost(branches[0]))
		out := row{operation: operation + ", at " + s.name, clients: 1, ours: formatDuration(cost(s)), ratio: formatNumber(ratio)}
		if i > 0 {
			out.budget, out.met = fmt.Sprintf("≤ %d × the cost at %s", maxGrowth, branches[0].name), ratio <= maxGrowth
		}
		b.add(out)
		b.plot(growthChart, strings.TrimPrefix(operation, "growth: "), s.name, ratio)
	}
}

// startSizedBranch loads a master in the empty cluster c and bootstraps a replica from it. It then removes the
// master, to free its memory and disk space.
func (b *bench) startSizedBranch(ctx context.Context, c *cluster, records int) (_ *sizedBranch, err error) {
	if c.dir, err = b.subdir(fmt.Sprint("growth-", records)); err != nil {
		return nil, err
	}
	d := makeData(42, float64(records)/recordsAtScaleOne, 0)
	size := sizes{contacts: len(d.contacts) - 1, bigAccounts: min(bigAccounts, len(d.accounts)-1)}
	s := &sizedBranch{
		name:    formatThousands(float64(records)) + " records",
		records: records,
		revenue: reportCases(expectedTotals{revenue: d.revenue()})[0],
		columns: store.NewColumns(0),
		fixture: &fixture{bench: b, size: size},
	}
	began := time.Now()
	if err := c.startLoadedMaster(ctx, nil, d); err != nil {
		return nil, err
	}
	b.note("one master committed %s in %s", s.name, formatDuration(time.Since(began)))
	began = time.Now()
	m, err := c.bootstrapBranch(ctx, records)
	if err != nil {
		return nil, err
	}
	s.branch = m.Replica()
	s.bootstrap = time.Since(began)
	if err := c.members[0].stop(); err != nil {
		return nil, err
	}
	return s, os.RemoveAll(c.members[0].settings.Dir)
}

// warmUp loads the pages that an operation reads at random into the page cache. The short warm-up of a comparison does
// that only for the smallest size, and a virtual machine may evict unused pages within a minute.
func (s *sizedBranch) warmUp(ctx context.Context, operation string) (err error) {
	if operation == opGrowthPoint || operation == opGrowthSearch {
		err = s.read(ctx, s.readAllContacts)
	}
	if operation == opGrowthSearch {
		for n := 0; n < s.size.contacts/5 && err == nil; n++ { // a page holds about a hundred phone numbers
			err = s.searchPhone(ctx)
		}
	}
	return err
}

func (s *sizedBranch) readAllContacts(r *store.Reader) error {
	for n := range s.size.contacts {
		if _, err := r.Record(catalog.Contact, recordID(catalog.Contact, 1+n)); err != nil {
			return err
		}
	}
	return nil
}

// listAccounts lists the first accounts of a territory by name. From 50,000 records on, every territory has
// more than 50.
func (s *sizedBranch) listAccounts(ctx context.Context) error {
	return s.read(ctx, func(r *store.Reader) error {
		_, err := list(r, "account", fmt.Sprintf("territory == %q", territoryCode(rand.IntN(len(regions)))), "name", 50)
		return err
	})
}

// searchPhone reads a random contact and searches for its phone number.
func (s *sizedBranch) searchPhone(ctx context.Context) error {
	return s.read(ctx, func(r *store.Reader) error {
		contact, err := r.Record(catalog.Contact, recordID(catalog.Contact, 1+rand.IntN(s.size.contacts)))
		if err != nil {
			return err
		}
		phone := contact.Value(r.Schema().EntityByID(catalog.Contact).Field("phone").ID).String()
		hits, err := r.Search(phone, nil, 20)
		if err == nil && len(hits) == 0 {
			err = fmt.Errorf("the search for %s found nothing", phone)
		}
		return err
	})
}

// reportRevenue runs the revenue report, and checks that it covers the expected order lines.
func (s *sizedBranch) reportRevenue(ctx context.Context, columns *store.Columns) error {
	res, err := s.runReport(ctx, s.revenue, columns)
	if err != nil {
		return err
	}
	if got, want := totalsOf(res), s.revenue.want; got.rows != want.rows || got.count != want.count {
		return fmt.Errorf("the report returned %+v, want %+v", got, want)
	}
	return nil
}
