package demo

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// The number of times that a read is repeated to take a median.
const (
	readsHere  = 15
	readsThere = 5
)

// A read is a typical read request.
type read struct {
	what string
	do   func(context.Context, *client.Client) error
}

func (s *story) kinds() []read {
	return []read{
		{"reads a record", func(ctx context.Context, c *client.Client) error {
			_, _, err := c.Get(ctx, "account", s.shared, client.Asked{})
			return err
		}},
		{"lists 50 orders", func(ctx context.Context, c *client.Client) error {
			_, _, err := c.Page(ctx, "order", client.Query{Filter: `status == "invoiced"`, Sort: "-order_date", Limit: 50})
			return err
		}},
		{"runs a search", func(ctx context.Context, c *client.Client) error {
			_, err := c.Search(ctx, "meridian", nil, 20)
			return err
		}},
		{"runs a report", func(ctx context.Context, c *client.Client) error {
			_, _, err := c.Report(ctx, api.Summary{Entity: "order", Group: "status", Measure: "count"})
			return err
		}},
	}
}

// reads is step 1: it compares the latency of reads at each branch's own node with the same reads at the
// leader, over an established WAN connection.
func (s *story) reads(ctx context.Context) error {
	leader, err := s.c.Leader(ctx)
	if err != nil {
		return err
	}
	branches := []*Member{s.out, s.second, s.third}
	there := make([][]time.Duration, len(branches))
	errs := make([]error, len(branches))
	var wg sync.WaitGroup
	for i, b := range branches {
		client, err := s.client(b, leader)
		if err != nil {
			return err
		}
		wg.Go(func() { there[i], errs[i] = s.medians(ctx, client, readsThere) })
	}
	wg.Wait()
	if err := errors.Join(errs...); err != nil {
		return err
	}
	for i, b := range branches {
		if err := s.compareReads(ctx, b, leader, there[i]); err != nil {
			return err
		}
	}
	return s.visible(ctx, leader)
}

func (s *story) compareReads(ctx context.Context, b, leader *Member, there []time.Duration) error {
	client, err := s.own(b)
	if err != nil {
		return err
	}
	here, err := s.medians(ctx, client, readsHere)
	if err != nil {
		return err
	}
	for i, k := range s.kinds() {
		s.row(here[i] < there[i], fmt.Sprintf("%s %s", b.Name, k.what), "p50 "+ms(here[i]),
			fmt.Sprintf("under %s (at the leader, RTT %s)", ms(there[i]), ms(s.c.net.Matrix().RTT(b.Place.Name, leader.Place.Name))))
	}
	return nil
}

// medians returns the median latency of each kind of read. The first request of each kind is a warm-up and
// is not counted.
func (s *story) medians(ctx context.Context, c *client.Client, times int) ([]time.Duration, error) {
	var out []time.Duration
	for _, k := range s.kinds() {
		var took []time.Duration
		for i := range times + 1 {
			start := time.Now()
			if err := k.do(ctx, c); err != nil {
				return nil, fmt.Errorf("%s: %w", k.what, err)
			}
			if i > 0 {
				took = append(took, time.Since(start))
			}
		}
		out = append(out, median(took))
	}
	return out, nil
}

func median(d []time.Duration) time.Duration {
	slices.Sort(d)
	return d[len(d)/2]
}

// checkPropagation measures how long an edit at one branch takes to appear at another.
func (s *story) visible(ctx context.Context, leader *Member) error {
	client, err := s.own(s.second)
	if err != nil {
		return err
	}
	id, err := crm.ParseRecordID(s.shared)
	if err != nil {
		return err
	}
	var took []time.Duration
	for i := range 5 {
		d, err := s.travel(ctx, client, id, fmt.Sprintf("Visit %d agreed", i+1))
		if err != nil {
			return err
		}
		took = append(took, d)
	}
	m := s.c.net.Matrix()
	budget := m.RTT(s.second.Place.Name, leader.Place.Name) + m.RTT(leader.Place.Name, s.third.Place.Name) + 20*time.Millisecond
	p50 := median(took)
	s.row(p50 <= budget, fmt.Sprintf("an edit at %s appears at %s", s.second.Name, s.third.Name), "p50 "+ms(p50), "at most "+ms(budget)+" (both RTTs + 20 ms)")
	return s.calm(ctx)
}

// propagationDelay sends an edit and returns the time until the third branch has it.
func (s *story) travel(ctx context.Context, conn *client.Client, id crm.RecordID, text string) (time.Duration, error) {
	third, err := s.third.API()
	if err != nil {
		return 0, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	changes := third.Subscribe(ctx)
	start := time.Now()
	if _, err := conn.Patch(ctx, "account", s.shared, "", api.Fields{"description": text}, 0); err != nil {
		return 0, err
	}
	for change := range changes {
		if change.Record == id && change.Rev != crm.Pending {
			return time.Since(start), nil
		}
	}
	return 0, fmt.Errorf("%s did not receive the edit: %w", s.third.Name, context.Cause(ctx))
}
