package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"golang.org/x/mod/sumdb/note"

	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/internal/audit"
)

const (
	opLogVerify = "`audit verify` of a large audit log at a branch"
	opLogBytes  = "bytes on disk per entry of that log"
)

// largeAuditLog measures the audit log of a branch with 5,000 customers after years of use.
var largeAuditLog = section{name: "audit", title: "Audit log", operations: []string{opLogVerify, opLogBytes}, measure: (*bench).measureLargeAuditLog}

// newSigner returns a signer for audit log tree heads and the matching verifiers.
func newSigner() (note.Signer, note.Verifiers, error) {
	private, public, err := note.GenerateKey(nil, "bench")
	if err != nil {
		return nil, nil, err
	}
	signer, err1 := note.NewSigner(private)
	verifier, err2 := note.NewVerifier(public)
	return signer, note.VerifierList(verifier), errors.Join(err1, err2)
}

func (b *bench) measureLargeAuditLog(context.Context) error {
	dir, err := b.subdir("long-log")
	if err != nil {
		return err
	}
	signer, verifiers, err := newSigner()
	if err != nil {
		return err
	}
	log, err := audit.Open(audit.Config{Dir: dir, Signer: signer})
	if err != nil {
		return err
	}
	start := time.Now()
	err = errors.Join(writeAuditEntries(log, b.auditEntries), log.Close())
	if err != nil {
		return err
	}
	b.note("the audit log of %d entries was written in %s", b.auditEntries, formatDuration(time.Since(start)))
	bytesPerEntry := float64(log.Stats().Bytes) / float64(b.auditEntries)
	b.add(row{operation: opLogBytes, ours: formatNumber(bytesPerEntry), budget: "≤ 40", met: bytesPerEntry <= 40})
	start = time.Now()
	v, err := audit.Verify(dir, audit.VerifyOptions{Signers: verifiers})
	if err != nil {
		return err
	}
	if v.Finding != nil {
		return v.Finding.Err()
	}
	took := time.Since(start)
	b.add(row{
		operation: opLogVerify,
		ours:      fmt.Sprintf("%s entries in %s", formatThousands(float64(v.Size)), formatDuration(took)),
		budget:    "10 M in ≤ 60 s",
		met:       took.Seconds()/float64(v.Size) <= 60/10e6,
	})
	return nil
}

// writeAuditEntries logs the activity of 25 users: 60% record views, 20% lists of 50 records and 20%
// edits.
func writeAuditEntries(log *audit.Log, entries int) error {
	const customers, page = 5000, 50
	ids := make([]audit.Record, customers+page)
	for n := range ids {
		ids[n] = audit.Record{Entity: "account", ID: recordID(catalog.Account, n)}
	}
	r := rand.New(rand.NewPCG(42, 5))
	at := time.Date(2026, 1, 5, 8, 0, 0, 0, time.UTC)
	for n := range entries {
		c := min(int(r.ExpFloat64()*800), customers)
		e := audit.Entry{
			Time:    at.Add(time.Duration(n) * 700 * time.Millisecond),
			Actor:   fmt.Sprintf("user%d@example.com", r.IntN(25)),
			Request: fmt.Sprintf("a1b2c3d4-%d", n),
			Entity:  "account",
			Action:  "open",
			Route:   "GET /api/v1/{entity}/{id}",
			Records: ids[c : c+1],
		}
		switch r.IntN(10) {
		case 0, 1:
			e.Action, e.Route, e.Records = "list", "GET /api/v1/{entity}", ids[c/page*page:][:page]
		case 2, 3:
			e.Action, e.Route = "account.patch", "PATCH /api/v1/{entity}/{id}"
		}
		if err := log.Add(e); err != nil {
			return err
		}
	}
	return nil
}
