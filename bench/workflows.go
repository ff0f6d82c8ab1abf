package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	opWorkflowRuns    = "workflow runs with one update step at a single master, including the edits that trigger them"
	opWorkflowLatency = "from a triggering edit to the committed first step, while the timers wait"
	opWorkflowTimers  = "CPU of an idle master with waiting timers"
)

var workflows = section{
	name:       "workflows",
	title:      "Workflows",
	operations: []string{opWorkflowRuns, opWorkflowLatency, opWorkflowTimers},
	measure:    (*bench).measureWorkflows,
}

const (
	rateLeads    = `{name: rate, entity: lead, trigger: {type: created, condition: rating == null}, steps: [{type: update, set: {rating: warm}}]}`
	greetContact = `{name: greet, entity: contact, trigger: {type: date, field: created_at, offset: 30d}, steps: [{type: update, set: {title: Regular}}]}`
)

// A workflowNode is a complete single master with an audit log.
type workflowNode struct {
	*member
	api *client.Client
}

func (b *bench) measureWorkflows(ctx context.Context) (err error) {
	c := &cluster{dir: b.dir, serveHTTP: true}
	defer func() { err = errors.Join(err, c.close()) }()
	if err := c.startLoadedMaster(ctx, nil, smallData()); err != nil {
		return err
	}
	n := workflowNode{member: c.members[0]}
	if n.api, err = n.client(); err != nil {
		return err
	}
	if err := n.apply(ctx, rateLeads); err != nil {
		return err
	}
	if _, err := n.timeRuns(ctx, 1); err != nil { // the queue starts
		return err
	}
	runs := b.backlog / 5
	took, err := n.timeRuns(ctx, runs)
	if err != nil {
		return err
	}
	rate := float64(runs) / took.Seconds()
	throughput := fmt.Sprintf("%s runs in %s: %s/s",
		formatThousands(float64(runs)), formatDuration(took), formatThousands(rate))
	b.add(atLeast(row{operation: opWorkflowRuns, ours: throughput}, rate, 1000, 2000, inUnit("runs/s")))
	if err := b.measureIdleTimers(ctx, n); err != nil {
		return err
	}
	times := make([]time.Duration, 50*b.edits)
	for i := range times {
		if times[i], err = n.timeRuns(ctx, 1); err != nil {
			return err
		}
	}
	slices.Sort(times)
	p50, p99 := times[len(times)/2], times[len(times)*99/100]
	out := row{operation: opWorkflowLatency, clients: 1, ours: "p50 " + formatDuration(p50) + ", p99 " + formatDuration(p99)}
	b.add(atMost(out, p99, 100*time.Millisecond, 25*time.Millisecond, formatDuration))
	return nil
}

// measureIdleTimers compares the CPU use of the process before and after each contact gets a timer.
func (b *bench) measureIdleTimers(ctx context.Context, n workflowNode) error {
	idlePercent := func() float64 {
		time.Sleep(b.idleDuration / 3) // until the store has written its buffer
		debug.FreeOSMemory()
		start := cpuTime()
		time.Sleep(b.idleDuration)
		return 100 * (cpuTime() - start).Seconds() / b.idleDuration.Seconds()
	}
	if _, err := n.createPeople(ctx, catalog.Contact, b.backlog); err != nil {
		return err
	}
	without, timers := idlePercent(), 0
	if err := n.apply(ctx, greetContact); err != nil {
		return err
	}
	err := poll(ctx, func() error {
		page, err := n.api.Jobs().List(ctx, client.JobQuery{State: api.QueuedDone})
		if i := slices.IndexFunc(page.Items, func(j api.QueuedJob) bool { return j.Kind == "workflow_scan" }); i >= 0 {
			timers = page.Items[i].Progress.Done
			return nil
		}
		return cmp.Or(err, errors.New("the timers are not set yet"))
	})
	if err != nil {
		return err
	}
	with := idlePercent()
	out := row{
		operation: opWorkflowTimers,
		ours:      fmt.Sprintf("%s timers: %.2f%% of a core", formatThousands(float64(timers)), with),
		peers:     []string{fmt.Sprintf("no timers: %.2f%%", without)},
	}
	b.add(atMost(out, with-without, 0.1, 0.05, func(v float64) string { return fmt.Sprintf("%g%% of a core more", v) }))
	return nil
}

func (n workflowNode) apply(ctx context.Context, text string) error {
	_, err := n.api.Workflows().Save(ctx, api.WorkflowSave{WorkflowSource: api.WorkflowSource{YAML: text}})
	return err
}

// createPeople creates leads or contacts, up to 100 per edit.
func (n workflowNode) createPeople(ctx context.Context, e crm.EntityID, count int) (ids []crm.RecordID, err error) {
	lastName := map[crm.EntityID]crm.FieldID{catalog.Lead: 20, catalog.Contact: 22}[e]
	for len(ids) < count && err == nil {
		req := crm.Request{Actor: "bench", Intent: "bench.create"}
		for range min(100, count-len(ids)) {
			id := crm.NewRecordID(time.Now(), rand.Reader)
			cells := []crm.Input{{Field: lastName, Value: crm.TextValue(id.String())}}
			req.Ops = append(req.Ops, crm.Op{Kind: crm.OpCreate, Entity: e, Record: id, Cells: cells})
			ids = append(ids, id)
		}
		_, err = commit(ctx, n.Master(), req)
	}
	return ids, err
}

// timeRuns creates leads, and returns the time until the workflow has rated all of them.
func (n workflowNode) timeRuns(ctx context.Context, count int) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	start := time.Now()
	ids, err := n.createPeople(ctx, catalog.Lead, count)
	for len(ids) > 0 && err == nil {
		time.Sleep(time.Millisecond)
		_, err = n.Master().Read(ctx, app.Local, func(rd *store.Reader) error {
			for ; len(ids) > 0; ids = ids[1:] {
				if r, err := rd.Record(catalog.Lead, ids[0]); err != nil || r.Value(rd.Schema().Entity("lead").Field("rating").ID).IsNull() {
					return cmp.Or(err, ctx.Err())
				}
			}
			return nil
		})
	}
	return time.Since(start), err
}
