package main

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"sync"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/master"
)

const (
	fillConcurrency = 8        // concurrent requests while loading a cluster
	fillBatchBytes  = 48 << 10 // approximate size of the values in one request, in bytes
)

// fill commits the items in batches and returns their number. Items of one entity are independent, so
// their batches run concurrently. The next entity starts when they have finished.
func fill(ctx context.Context, m *master.Master, items iter.Seq[item]) (int, error) {
	f := &batchLoader{ctx: ctx, m: m, slots: make(chan struct{}, fillConcurrency)}
	for it := range items {
		if it.entity != f.entity {
			f.flush()
			f.wg.Wait()
			f.entity = it.entity
		}
		if f.add(it); f.firstError() != nil {
			break
		}
	}
	f.flush()
	f.wg.Wait()
	return f.records, f.firstError()
}

type batchLoader struct {
	ctx     context.Context
	m       *master.Master
	entity  crm.EntityID
	ops     []crm.Op
	bytes   int
	records int
	slots   chan struct{}
	wg      sync.WaitGroup

	mu  sync.Mutex // protects err
	err error
}

func (f *batchLoader) firstError() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.err
}

func (f *batchLoader) add(it item) {
	f.ops = append(f.ops, crm.Op{Kind: crm.OpCreate, Entity: it.entity, Record: it.id, Cells: it.cells})
	f.bytes += 32
	for _, c := range it.cells {
		f.bytes += len(crm.AppendValue(nil, c.Value)) + 4
	}
	if f.records++; f.bytes >= fillBatchBytes {
		f.flush()
	}
}

func (f *batchLoader) flush() {
	if len(f.ops) == 0 {
		return
	}
	req := crm.Request{Actor: "bench", Intent: "import", Ops: f.ops}
	f.ops, f.bytes = nil, 0
	f.slots <- struct{}{}
	f.wg.Go(func() {
		defer func() { <-f.slots }()
		if _, err := commit(f.ctx, f.m, req); err != nil {
			f.mu.Lock()
			defer f.mu.Unlock()
			f.err = cmp.Or(f.err, fmt.Errorf("fill: %w", err)) // keep the first error, which causes the later ones
		}
	})
}

// linkTargets yields the records that activities link to: users, accounts and contacts. If
// useHomeTerritory is set, the accounts are in the head office's territory, so no other territory has to
// exist.
func (d *data) linkTargets(useHomeTerritory bool) iter.Seq[item] {
	return func(yield func(item) bool) {
		for it := range d.items(builtinEntities()) {
			if it.entity == catalog.Product {
				continue
			}
			if useHomeTerritory && it.entity == catalog.Account {
				it.cells = withoutField(it.cells, territoryField)
			}
			if it.entity > catalog.Contact && it.entity != catalog.User || !yield(it) {
				return
			}
		}
	}
}

// territoryField is the ID of an account's territory field.
const territoryField crm.FieldID = 35

func withoutField(cells []crm.Input, f crm.FieldID) (out []crm.Input) {
	for _, c := range cells {
		if c.Field != f {
			out = append(out, c)
		}
	}
	return out
}
