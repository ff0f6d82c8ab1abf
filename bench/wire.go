package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

const (
	opWireField    = "bytes to a branch for one field changed, TCP/IP included"
	opWireActivity = "bytes to a branch for an activity of 250 B created, TCP/IP included"
)

// measureWire measures the bytes needed to replicate changes from the master to a branch.
func (f *largeBranch) measureWire(ctx context.Context) error {
	changePhone := func(n int) crm.Request { // use different contacts, because the feed carries only a record's latest state
		contactID := recordID(catalog.Contact, 1+n%f.size.contacts)
		base := crm.Version{Rev: f.master.Status().Revision}
		cells := []crm.Input{{Field: 27, Value: crm.PhoneValue(fmt.Sprintf("+%d%09d", 1+rand.IntN(98), rand.IntN(1e9)))}}
		op := crm.Op{Kind: crm.OpPatch, Entity: catalog.Contact, Record: contactID, BaseVersion: base, Cells: cells}
		return crm.Request{Actor: "bench", Intent: "contact.update", Ops: []crm.Op{op}}
	}
	createActivity := func(int) crm.Request { return newActivity(1+rand.IntN(f.size.bigAccounts), randomWords(14)) }
	for _, m := range []struct {
		operation string
		request   func(int) crm.Request
	}{{opWireField, changePhone}, {opWireActivity, createActivity}} {
		if !f.selected(m.operation) {
			continue
		}
		for _, batchSize := range []int{1, 16, 256} {
			if err := f.measureBatches(ctx, m.operation, batchSize, m.request); err != nil {
				return err
			}
		}
	}
	if f.selected(opWireField) || f.selected(opWireActivity) {
		f.note("wire: TLS records as written below TLS at both ends; "+
			"each write counts as ⌈n/%d⌉ segments of %d B of IPv4 and TCP headers (timestamps); "+
			"pure ACKs are excluded: at most one of %d B per segment in the other direction",
			segmentSize, segmentHeaderSize, segmentHeaderSize)
	}
	return nil
}

// randomWords returns n random words of the data set, about 8 B each.
func randomWords(n int) string {
	var list []string
	for range n {
		list = append(list, words[rand.IntN(len(words))])
	}
	return strings.Join(list, " ")
}

// measureBatches measures the bytes sent per change. It repeatedly commits a batch of concurrent changes,
// and waits until the branch has them and the link is quiet.
func (f *largeBranch) measureBatches(ctx context.Context, operation string, batchSize int, request func(int) crm.Request) error {
	repetitions := f.edits
	if batchSize > 1 {
		repetitions = max(1, f.edits/4)
	}
	if err := f.awaitQuiet(ctx); err != nil {
		return err
	}
	before := f.link.read()
	for round := range repetitions {
		rev, err := f.commitConcurrently(ctx, batchSize, func(n int) crm.Request { return request(round*batchSize + n) })
		if err != nil {
			return err
		}
		if err := poll(ctx, func() error { return f.checkReached(rev) }); err != nil {
			return err
		}
		if err := f.awaitQuiet(ctx); err != nil {
			return err
		}
	}
	t, n := f.link.read().minus(before), int64(repetitions*batchSize)
	budgetBytes := int64(60)
	label := fmt.Sprintf("%d at once", batchSize)
	if batchSize == 1 {
		budgetBytes, label = 150, "alone"
	}
	summary := fmt.Sprintf("%d B (%d B of TLS in %.2f segments); upstream %d B",
		t.down.wireBytes()/n, t.down.bytes/n, float64(t.down.segments)/float64(n), t.up.wireBytes()/n)
	out := row{
		operation: operation + ", " + label,
		ours:      summary,
		budget:    fmt.Sprintf("≤ %d B", budgetBytes),
		met:       t.down.wireBytes()/n <= budgetBytes,
	}
	if operation == opWireField && batchSize == 1 {
		out = atMost(out, float64(t.down.wireBytes()/n), 150, 120, inUnit("B"))
	}
	f.add(out)
	return nil
}

func (f *largeBranch) commitConcurrently(ctx context.Context, batchSize int, request func(int) crm.Request) (crm.Rev, error) {
	var mu sync.Mutex // protects last and commitErr
	var last crm.Rev
	var commitErr error
	var wg sync.WaitGroup
	for n := range batchSize {
		wg.Go(func() {
			o, err := commit(ctx, f.master, request(n))
			mu.Lock()
			defer mu.Unlock()
			last = max(last, o.Rev)
			if err != nil {
				commitErr = err
			}
		})
	}
	wg.Wait()
	return last, commitErr
}

func (f *largeBranch) checkReached(rev crm.Rev) error {
	if cursor := f.replica.Status().Cursor; cursor < rev {
		return fmt.Errorf("the branch is at revision %d, want %d", cursor, rev)
	}
	return nil
}

// awaitQuiet waits until nothing has been sent for quietPeriod.
func (f *largeBranch) awaitQuiet(ctx context.Context) error {
	for last := (traffic{}); ; {
		now := f.link.read()
		if now == last {
			return nil
		}
		last = now
		if err := wait(ctx, f.quietPeriod); err != nil {
			return err
		}
	}
}

func wait(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
