package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/tradepost-crm/tradepost/internal/audit"
)

const (
	opAuditPoint = "point read over HTTP with the audit log"
	opAuditList  = "list of 50 over HTTP with the audit log"
	opAuditBytes = "audit log bytes per read"
)

// measureAuditing compares the API with and without an audit log of every read.
func (k *fixture) measureAuditing(ctx context.Context) (err error) {
	if !k.anySelected([]string{opAuditPoint, opAuditList, opAuditBytes}) {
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
	err = errors.Join(k.compareAuditing(ctx, log), log.Close())
	if err != nil {
		return err
	}
	s := log.Stats()
	bytesPerRead := float64(s.Bytes) / float64(s.Entries)
	k.add(row{operation: opAuditBytes, ours: fmt.Sprintf("%s, %d reads", formatNumber(bytesPerRead), s.Entries), budget: "≤ 40", met: bytesPerRead <= 40})
	return nil
}

func (k *fixture) compareAuditing(ctx context.Context, log *audit.Log) (err error) {
	var clients [2][]*rawClient
	var stops []func() error
	defer func() {
		for _, stop := range stops {
			err = errors.Join(err, stop())
		}
	}()
	const clientCount = 16
	for i, auditLog := range []*audit.Log{log, nil} {
		api, err := newAPIServer(k.app(auditLog))
		if err != nil {
			return err
		}
		addr, stop, err := serve(api)
		if err != nil {
			return err
		}
		stops = append(stops, stop)
		if clients[i], err = dialRaw(addr, clientCount); err != nil {
			return err
		}
		stops = append(stops, func() error { return closeAll(clients[i]) })
	}
	want := ratioBudget(noAudit, 0.9, 0)
	for _, op := range []struct {
		name string
		path func() string
	}{{opAuditPoint, k.contactPath}, {opAuditList, func() string { return "/api/v1/account?limit=50&sort=name" }}} {
		get := func(conns []*rawClient) func(context.Context, int) error {
			return func(_ context.Context, n int) error { return conns[n].get(op.path()) }
		}
		if err := k.compareAndReport(ctx, op.name, clientCount, want, engine{ours, get(clients[0])}, engine{noAudit, get(clients[1])}); err != nil {
			return err
		}
	}
	return nil
}
