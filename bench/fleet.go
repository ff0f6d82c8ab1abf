package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	opFanOut    = "edit at the master visible at every replica"
	opFanOutCPU = "CPU time of that edit, per node"
	opFleetIdle = "CPU time while idle, per node and second"
)

// fleetGrowth measures how the cost of replication depends on the number of replicas. The master and all
// replicas share this process.
var fleetGrowth = section{
	name:       "replicas",
	title:      "Growth with replicas",
	operations: []string{opFanOut, opFanOutCPU, opFleetIdle},
	measure: func(b *bench, ctx context.Context) error {
		b.note("the master and all replicas share one process and one disk, so the time until an edit is visible includes the work of every replica")
		for _, replicas := range b.growthReplicas {
			if err := b.measureFleet(ctx, replicas); err != nil {
				return fmt.Errorf("%d replicas: %w", replicas, err)
			}
		}
		return nil
	},
}

func (b *bench) measureFleet(ctx context.Context, replicas int) (err error) {
	c := new(cluster)
	if c.dir, err = b.subdir(fmt.Sprint("fleet-", replicas)); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.close()) }()
	if _, err := c.startFleet(ctx, replicas); err != nil {
		return err
	}
	products := slices.DeleteFunc(slices.Collect(smallData().items(builtinEntities())), func(it item) bool { return it.entity != catalog.Product })
	if _, err := c.timeFanOut(ctx, products[0]); err != nil { // also waits until the replicas have processed each other's joins
		return err
	}
	var times []time.Duration
	before := cpuTime()
	for _, product := range products[1 : 1+b.edits] {
		took, err := c.timeFanOut(ctx, product)
		if err != nil {
			return err
		}
		times = append(times, took)
	}
	nodes := time.Duration(len(c.members))
	perEdit := (cpuTime() - before) / time.Duration(b.edits) / nodes
	before = cpuTime()
	if err := wait(ctx, b.idleDuration); err != nil {
		return err
	}
	idle := scaled(cpuTime()-before, 1/b.idleDuration.Seconds()) / nodes
	size := fmt.Sprint("replicas: ", replicas)
	p50, worst := formatDuration(median(times)), formatDuration(slices.Max(times))
	for _, r := range []row{
		{operation: opFanOut, clients: 1, ours: fmt.Sprintf("p50 %s, worst of %d %s", p50, len(times), worst)},
		{operation: opFanOutCPU, clients: 1, ours: formatDuration(perEdit)},
		{operation: opFleetIdle, ours: formatDuration(idle)},
	} {
		if b.selected(r.operation) {
			r.operation += ", " + size
			b.add(r)
		}
	}
	b.plot(fleetChart, size, ours, median(times).Seconds()*1e3)
	return nil
}

// timeFanOut creates a product, which every site holds, and returns the time until every replica has it.
func (c *cluster) timeFanOut(ctx context.Context, product item) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	began := time.Now()
	op := crm.Op{Kind: crm.OpCreate, Entity: catalog.Product, Record: product.id, Cells: product.cells}
	o, err := c.commitOnLeader(ctx, crm.Request{Actor: "bench", Intent: "product.create", Ops: []crm.Op{op}})
	if err != nil {
		return 0, err
	}
	for _, m := range c.members[1:] {
		_, err := m.Replica().Read(ctx, crm.Consistency{Level: crm.Session, Session: crm.SessionToken{Rev: o.Rev}}, func(r *store.Reader) error {
			rec, err := r.Record(catalog.Product, product.id)
			if err == nil && rec == nil {
				err = errors.New("a replica lacks the new product")
			}
			return err
		})
		if err != nil {
			return 0, err
		}
	}
	return time.Since(began), nil
}
