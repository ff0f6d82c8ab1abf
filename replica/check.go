package replica

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// A Finding is a problem that [Replica.Check] found in a file.
type Finding struct {
	File string // "journal" or "base"
	store.Finding
}

// Check reads both files in full and verifies that:
//
//   - the store's checksums, digests, index rows and counters are correct;
//   - each mutation in the outbox is chained to the previous one;
//   - the overlay equals the outbox applied to the base;
//   - the files are not behind what this process has already served.
//
// A healthy node has no findings. As with a scrub, findings in the records of the base are scheduled for
// repair.
func (r *Replica) Check(ctx context.Context) ([]Finding, error) {
	for {
		stateChanged := r.stateChanged.wait()
		findings, caughtUp, err := r.checkOnce(ctx)
		if err != nil {
			return findings, err
		}
		if caughtUp {
			return findings, r.scheduleBucketRepair(baseFindings(findings))
		}
		select {
		case <-stateChanged:
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(reconcileAfter):
			if err := r.reconcile(); err != nil {
				return nil, err
			}
		}
	}
}

func baseFindings(list []Finding) (out []store.Finding) {
	for _, f := range list {
		if f.File == "base" {
			out = append(out, f.Finding)
		}
	}
	return out
}

// reconcileAfter is how long a check waits for the journal to catch up with the base before it reconciles
// them itself.
const reconcileAfter = time.Second

// checkOnce runs the check. If the journal has not caught up with the base yet, it checks nothing and
// caughtUp is false.
func (r *Replica) checkOnce(ctx context.Context) (findings []Finding, caughtUp bool, err error) {
	j, err := r.journal.Begin(true) // writable so that the overlay can be rebuilt in it; never committed
	if err != nil {
		return nil, false, err
	}
	defer j.Rollback()
	err = r.base.View(func(tx *store.Tx) error {
		k := &check{r: r, j: j, tx: tx, served: r.position()}
		p, err := readPosition(tx)
		if err != nil || p.timeline == k.served.timeline && p.rev > k.served.rev || r.barrier.isJournalBehind() {
			return err
		}
		caughtUp = true
		for _, step := range []func(context.Context) error{k.checkFiles, k.checkPosition, k.checkTerritories, k.checkChain, k.checkOverlay} {
			if err := step(ctx); err != nil {
				return err
			}
		}
		findings = k.findings
		return nil
	})
	return findings, caughtUp, err
}

// A check collects the findings for one consistent view of the journal and the base.
type check struct {
	r        *Replica
	j        *store.JournalTx
	tx       *store.Tx
	served   position
	findings []Finding
}

func (k *check) addFinding(file, bucket, item, format string, args ...any) {
	k.findings = append(k.findings, Finding{file, store.Finding{Bucket: bucket, Item: item, Detail: fmt.Sprintf(format, args...)}})
}

func (k *check) checkFiles(ctx context.Context) error {
	base, err := k.tx.Check(ctx)
	if err != nil {
		return err
	}
	journal, err := k.j.Check(ctx, k.tx.Schema())
	for _, f := range base {
		k.findings = append(k.findings, Finding{"base", f})
	}
	for _, f := range journal {
		k.findings = append(k.findings, Finding{"journal", f})
	}
	return err
}

// checkPosition verifies that the files are not behind the position that was already served.
func (k *check) checkPosition(context.Context) error {
	p, err := readPosition(k.tx)
	if err != nil {
		return err
	}
	if p.timeline == k.served.timeline && p.rev < k.served.rev {
		k.addFinding("base", "state", "rev", "the cursor went back from %d to %d", k.served.rev, p.rev)
	}
	if p.timeline == k.served.timeline && p.decidedSeq < k.served.decidedSeq {
		k.addFinding("base", "meta", metaDecided, "the last decided sequence number went back from %d to %d", k.served.decidedSeq, p.decidedSeq)
	}
	return nil
}

// checkTerritories looks for records of territories that the site was not granted. During a bootstrap, the base
// can have records before it has the grants.
func (k *check) checkTerritories(context.Context) error {
	if rev, err := k.tx.Rev(); rev == 0 || err != nil {
		return err
	}
	granted, err := grantsOf(k.tx, k.r.cfg.ID.Site)
	if err != nil {
		return err
	}
	for t := range k.tx.Territories() {
		if granted.writable(t) {
			continue
		}
		code, err := territoryCode(k.tx, t)
		if err != nil {
			return err
		}
		k.addFinding("base", "live", code, "the base has records of a territory that is not granted to this site")
	}
	return nil
}

// checkChain verifies the hash chain from the first outbox entry to the last, and that the last one
// matches the sequence number and chain hash in the journal's identity.
func (k *check) checkChain(ctx context.Context) error {
	id, err := k.j.Identity()
	if err != nil {
		return err
	}
	var prev *store.Entry
	for e, err := range k.j.Outbox(0) {
		if err == nil {
			err = ctx.Err()
		}
		if err != nil {
			return err
		}
		k.checkEntry(prev, e, id)
		prev = &e
	}
	if prev != nil && (prev.Seq+1 != id.NextSeq || prev.Chain != id.Chain) {
		k.addFinding("journal", "outbox", fmt.Sprint(prev.Seq), "the last outbox entry does not match the journal identity, which ends at %d", id.NextSeq-1)
	}
	return nil
}

func (k *check) checkEntry(prev *store.Entry, e store.Entry, id store.Identity) {
	item := fmt.Sprint(e.Seq)
	if e.Redacted { // its content is gone
		if prev != nil && e.Seq != prev.Seq+1 {
			k.addFinding("journal", "outbox", item, "entry does not follow entry %d", prev.Seq)
		}
		return
	}
	m, err := crm.DecodeMutation(e.Bytes)
	switch {
	case err != nil:
		k.addFinding("journal", "outbox", item, "%v", err)
	case m.Node != id.Node || m.Seq != e.Seq:
		k.addFinding("journal", "outbox", item, "entry holds mutation %d of node %d", m.Seq, m.Node)
	case crm.Chain(m.Prev, e.Bytes) != e.Chain:
		k.addFinding("journal", "outbox", item, "chain hash mismatch")
	case prev != nil && m.Prev != prev.Chain:
		k.addFinding("journal", "outbox", item, "entry does not follow entry %d", prev.Seq)
	}
}

// checkOverlay rebuilds the overlay from the outbox and compares it with the stored one. The transaction
// is rolled back.
func (k *check) checkOverlay(context.Context) error {
	if rev, err := k.tx.Rev(); err != nil || rev == 0 {
		return err
	}
	before, err := overlayBytes(k.j)
	if err != nil {
		return err
	}
	rb, err := k.r.newRebaser(k.j, k.tx)
	if err != nil {
		return err
	}
	if _, err := confirm(k.j, k.tx, k.r.cfg.ID.Node, 0, k.served.decidedSeq, k.served.rev); err != nil {
		return err
	}
	if err := rb.Rebuild(); err != nil {
		return err
	}
	after, err := overlayBytes(k.j)
	if err != nil {
		return err
	}
	for key, b := range before {
		if !bytes.Equal(b, after[key]) {
			k.addFinding("journal", "overlay", key.String(), "record differs from the result of applying the outbox to the base")
		}
		delete(after, key)
	}
	for key := range after {
		k.addFinding("journal", "overlay", key.String(), "record is missing")
	}
	return nil
}

func overlayBytes(j *store.JournalTx) (map[store.RecordKey][]byte, error) {
	out := map[store.RecordKey][]byte{}
	for key := range j.OverlayKeys() {
		rec, err := j.Overlay(key.Entity, key.ID)
		if err != nil {
			return nil, err
		}
		out[key] = crm.AppendRecord(nil, rec)
	}
	return out, nil
}
