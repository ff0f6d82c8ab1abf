package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/report"
	"github.com/tradepost-crm/tradepost/server/httpapi"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	opSearchName  = "search of all records: the beginnings of a first and a last name"
	opSearchShort = "search of all records: one letter"
	opSearchTypo  = "search of all records: a last name with a wrong letter"
	opSearchPhone = "search of all records: a telephone number"
	opOverview    = "customer screen over HTTP: one of the largest accounts, ten of each list"
	opSegment     = "segment: how many of 300 k order lines fulfil three conditions"
)

// finds measures how people look for customers, and what they see then.
func (k *desk) finds(ctx context.Context) error {
	for _, s := range []struct {
		operation string
		text      func(first, last, phone string) string
	}{
		{opSearchName, func(first, last, _ string) string { return first[:3] + " " + last[:4] }},
		{opSearchShort, func(_, last, _ string) string { return last[:1] }},
		{opSearchTypo, func(_, last, _ string) string { return last[:2] + "q" + last[3:] }},
		{opSearchPhone, func(_, _, phone string) string { return phone }},
	} {
		mine := func(ctx context.Context, _ int) error {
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
		if err := k.contest(ctx, s.operation, 1, within(10*time.Millisecond), side{ours, mine}); err != nil {
			return err
		}
	}
	return errors.Join(k.overview(ctx), k.segment(ctx))
}

func (k *desk) overview(ctx context.Context) (err error) {
	if !k.wants(opOverview) {
		return nil
	}
	api, err := httpapi.New(httpapi.Config{App: k.app(nil), Registry: prometheus.NewRegistry(),
		Authenticate: func(string) (string, error) { return "bench", nil },
		Status:       noStatus})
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
	return k.contest(ctx, opOverview, 1, within(2*time.Millisecond), side{ours, func(context.Context, int) error {
		return clients[0].get(fmt.Sprintf("/api/v1/account/%s/overview", recordID(catalog.Account, k.bigAccount())))
	}})
}

func (k *desk) segment(ctx context.Context) error {
	columns := store.NewColumns(0)
	return k.contest(ctx, opSegment, 1, within(50*time.Millisecond), side{ours, func(ctx context.Context, _ int) error {
		return k.read(ctx, func(r *store.Reader) error {
			s := r.Schema()
			where := fmt.Sprintf(`quantity > %d && order.region == %q && order.status in ["shipped", "invoiced"]`, rand.IntN(10), regions[rand.IntN(len(regions))])
			def, err := report.Parse(s, s.Entity("order_line"), "", "count", where, "", 0)
			if err != nil {
				return err
			}
			_, err = columns.Run(ctx, r, def)
			return err
		})
	}})
}
