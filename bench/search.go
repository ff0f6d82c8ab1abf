package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/report"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	opSearchName  = "search of all records: prefixes of a first and a last name"
	opSearchShort = "search of all records: one letter"
	opSearchTypo  = "search of all records: a last name with a typo"
	opSearchPhone = "search of all records: a phone number"
	opOverview    = "customer screen over HTTP: one of the largest accounts, ten items per list"
	opSegment     = "segment: count of 300 k order lines that match three conditions"
)

// measureSearches measures customer search, the customer overview, and counting the records that match a
// filter (a segment).
func (k *fixture) measureSearches(ctx context.Context) error {
	for _, s := range []struct {
		operation string
		text      func(first, last, phone string) string
	}{
		{opSearchName, func(first, last, _ string) string { return first[:3] + " " + last[:4] }},
		{opSearchShort, func(_, last, _ string) string { return last[:1] }},
		{opSearchTypo, func(_, last, _ string) string { return last[:2] + "q" + last[3:] }},
		{opSearchPhone, func(_, _, phone string) string { return phone }},
	} {
		runTradepost := func(ctx context.Context, _ int) error {
			return k.read(ctx, func(r *store.Reader) error {
				c := r.Schema().EntityByID(catalog.Contact)
				rec, err := r.Record(c.ID, recordID(c.ID, 1+rand.IntN(k.size.contacts)))
				if err != nil {
					return err
				}
				text := func(field string) string { return rec.Value(c.Field(field).ID).String() }
				_, err = r.Search(s.text(text("first_name"), text("last_name"), text("phone")), nil, 20)
				return err
			})
		}
		if err := k.compareAndReport(ctx, s.operation, 1, p50Budget(10*time.Millisecond), engine{ours, runTradepost}); err != nil {
			return err
		}
	}
	return errors.Join(k.measureOverview(ctx), k.measureSegment(ctx))
}

func (k *fixture) measureOverview(ctx context.Context) (err error) {
	if !k.selected(opOverview) {
		return nil
	}
	api, err := newAPIServer(k.app(nil))
	if err != nil {
		return err
	}
	addr, stop, err := serve(api)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, stop()) }()
	clients, err := dialRaw(addr, 1)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, closeAll(clients)) }()
	return k.compareAndReport(ctx, opOverview, 1, p50Budget(2*time.Millisecond), engine{ours, func(context.Context, int) error {
		return clients[0].get(fmt.Sprintf("/api/v1/account/%s/overview", recordID(catalog.Account, k.bigAccount())))
	}})
}

func (k *fixture) measureSegment(ctx context.Context) error {
	columns := store.NewColumns(0)
	return k.compareAndReport(ctx, opSegment, 1, p50Budget(50*time.Millisecond), engine{ours, func(ctx context.Context, _ int) error {
		return k.read(ctx, func(r *store.Reader) error {
			s := r.Schema()
			where := fmt.Sprintf(`quantity > %d && order.region == %q && order.status in ["shipped", "invoiced"]`,
				rand.IntN(10), regions[rand.IntN(len(regions))])
			def, err := report.Parse(s, s.Entity("order_line"), "", "count", where, "", 0)
			if err != nil {
				return err
			}
			_, err = columns.Run(ctx, r, def)
			return err
		})
	}})
}
