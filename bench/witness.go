package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/server/httpapi"
)

const (
	opWitnessPoint = "point read over HTTP with a witness"
	opWitnessList  = "list of 50 over HTTP with a witness"
	opWitnessBytes = "bytes of the witness for each of these reads"
)

// witness compares the API that puts every read on record with one that does not.
func (k *desk) witness(ctx context.Context) (err error) {
	if !k.wantsAny([]string{opWitnessPoint, opWitnessList, opWitnessBytes}) {
		return nil
	}
	dir, err := k.subdir("audit")
	if err != nil {
		return err
	}
	signer, _, err := newSigner()
	if err != nil {
		return err
	}
	log, err := audit.Open(audit.Config{Dir: dir, Signer: signer})
	if err != nil {
		return err
	}
	err = errors.Join(k.raceWitness(ctx, log), log.Close())
	if err != nil {
		return err
	}
	s := log.Stats()
	each := float64(s.Bytes) / float64(s.Entries)
	k.add(row{operation: opWitnessBytes, ours: fmt.Sprintf("%s, %d reads", digits(each), s.Entries), budget: "≤ 40", met: each <= 40})
	return nil
}

func (k *desk) raceWitness(ctx context.Context, log *audit.Log) (err error) {
	var clients [2][]*rawClient
	var stops []func() error
	defer func() {
		for _, stop := range stops {
			err = errors.Join(err, stop())
		}
	}()
	const many = 16
	for i, witness := range []*audit.Log{log, nil} {
		api, err := httpapi.New(httpapi.Config{App: k.app(witness), Registry: prometheus.NewRegistry(),
			Authenticate: func(string) (string, error) { return "bench", nil },
			Status:       noStatus})
		if err != nil {
			return err
		}
		addr, stop, err := serve(api)
		if err != nil {
			return err
		}
		stops = append(stops, stop)
		if clients[i], err = dialRaw(addr, many); err != nil {
			return err
		}
		stops = append(stops, func() error { return closeAll(clients[i]) })
	}
	want := budget{"≥ 0.9 of one without", func(r result) bool { return r.ratio >= 0.9 }}
	for _, op := range []struct {
		name string
		path func() string
	}{{opWitnessPoint, k.contactPath}, {opWitnessList, func() string { return "/api/v1/account?limit=50&sort=name" }}} {
		get := func(of []*rawClient) func(context.Context, int) error {
			return func(_ context.Context, n int) error { return of[n].get(op.path()) }
		}
		if err := k.contest(ctx, op.name, many, want, side{ours, get(clients[0])}, side{unseen, get(clients[1])}); err != nil {
			return err
		}
	}
	return nil
}
