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
	localReads  = 15
	remoteReads = 5
)

// A readRequest is a typical read that the story times.
type readRequest struct {
	description string
	do          func(context.Context, *client.Client) error
}

func (s *story) readRequests() []readRequest {
	return []readRequest{
		{"reads a record", func(ctx context.Context, c *client.Client) error {
			_, _, err := c.Records().Get(ctx, "account", s.sharedAccount, client.ReadOptions{})
			return err
		}},
		{"lists 50 orders", func(ctx context.Context, c *client.Client) error {
			_, _, err := c.Records().Page(ctx, "order", client.Query{Filter: `status == "invoiced"`, Sort: "-order_date", Limit: 50})
			return err
		}},
		{"runs a search", func(ctx context.Context, c *client.Client) error {
			_, err := c.Records().Search(ctx, "meridian", nil, 20)
			return err
		}},
		{"runs a report", func(ctx context.Context, c *client.Client) error {
			_, _, err := c.Reports().Run(ctx, api.ReportQuery{Entity: "order", Group: "status", Measure: "count"})
			return err
		}},
	}
}

// measureReads is step 1: it compares the latency of reads at each branch's own node with the same reads
// at the leader, over an established WAN connection.
func (s *story) measureReads(ctx context.Context) error {
	leader, err := s.c.Leader(ctx)
	if err != nil {
		return err
	}
	branches := []*Member{s.offlineBranch, s.secondBranch, s.thirdBranch}
	remote := make([][]time.Duration, len(branches))
	errs := make([]error, len(branches))
	var wg sync.WaitGroup
	for i, b := range branches {
		client, err := s.client(b, leader)
		if err != nil {
			return err
		}
		wg.Go(func() { remote[i], errs[i] = s.medianReadLatencies(ctx, client, remoteReads) })
	}
	wg.Wait()
	if err := errors.Join(errs...); err != nil {
		return err
	}
	for i, b := range branches {
		if err := s.compareReads(ctx, b, leader, remote[i]); err != nil {
			return err
		}
	}
	return s.checkPropagation(ctx, leader)
}

func (s *story) compareReads(ctx context.Context, b, leader *Member, remote []time.Duration) error {
	client, err := s.localClient(b)
	if err != nil {
		return err
	}
	local, err := s.medianReadLatencies(ctx, client, localReads)
	if err != nil {
		return err
	}
	for i, request := range s.readRequests() {
		rtt := s.c.net.Matrix().RTT(b.Location.Name, leader.Location.Name)
		got := "p50 " + formatDuration(local[i])
		want := fmt.Sprintf("under %s (at the leader, RTT %s)", formatDuration(remote[i]), formatDuration(rtt))
		s.addRow(local[i] < remote[i], fmt.Sprintf("%s %s", b.Name, request.description), got, want)
	}
	return nil
}

// medianReadLatencies returns the median latency of each kind of read. The first request of each kind is a
// warm-up and is not counted.
func (s *story) medianReadLatencies(ctx context.Context, c *client.Client, repeats int) ([]time.Duration, error) {
	var out []time.Duration
	for _, request := range s.readRequests() {
		var latencies []time.Duration
		for i := range repeats + 1 {
			start := time.Now()
			if err := request.do(ctx, c); err != nil {
				return nil, fmt.Errorf("%s: %w", request.description, err)
			}
			if i > 0 {
				latencies = append(latencies, time.Since(start))
			}
		}
		out = append(out, median(latencies))
	}
	return out, nil
}

func median(d []time.Duration) time.Duration {
	slices.Sort(d)
	return d[len(d)/2]
}

// checkPropagation measures how long an edit at one branch takes to appear at another.
func (s *story) checkPropagation(ctx context.Context, leader *Member) error {
	client, err := s.localClient(s.secondBranch)
	if err != nil {
		return err
	}
	id, err := crm.ParseRecordID(s.sharedAccount)
	if err != nil {
		return err
	}
	var latencies []time.Duration
	for i := range 5 {
		d, err := s.propagationDelay(ctx, client, id, fmt.Sprintf("Visit %d agreed", i+1))
		if err != nil {
			return err
		}
		latencies = append(latencies, d)
	}
	m := s.c.net.Matrix()
	budget := m.RTT(s.secondBranch.Location.Name, leader.Location.Name) + m.RTT(leader.Location.Name, s.thirdBranch.Location.Name) + 20*time.Millisecond
	p50 := median(latencies)
	description := fmt.Sprintf("an edit at %s appears at %s", s.secondBranch.Name, s.thirdBranch.Name)
	want := "at most " + formatDuration(budget) + " (both RTTs + 20 ms)"
	s.addRow(p50 <= budget, description, "p50 "+formatDuration(p50), want)
	return s.awaitSync(ctx)
}

// propagationDelay sends an edit and returns the time until the third branch has it.
func (s *story) propagationDelay(ctx context.Context, conn *client.Client, id crm.RecordID, text string) (time.Duration, error) {
	third, err := s.thirdBranch.API()
	if err != nil {
		return 0, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	changes := third.Subscribe(ctx)
	start := time.Now()
	if _, err := conn.Records().Patch(ctx, "account", s.sharedAccount, "", api.Fields{"description": text}, 0); err != nil {
		return 0, err
	}
	for change := range changes {
		if change.Record == id && change.Rev != crm.Pending {
			return time.Since(start), nil
		}
	}
	return 0, fmt.Errorf("%s did not receive the edit: %w", s.thirdBranch.Name, context.Cause(ctx))
}
