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
		stateChanged := r.state.changed.wait()
		findings, caughtUp, err := r.checkOnce(ctx)
		if err != nil {
			return findings, err
		}
		if caughtUp {
			return findings, r.repairer.scheduleBucketRepair(baseFindings(findings))
		}
		select {
		case <-stateChanged:
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(reconcileAfter):
			if err := r.outbox.reconcile(); err != nil {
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
	j, err := r.files.journal.Begin(true) // writable so that the overlay can be rebuilt in it; never committed
	if err != nil {
		return nil, false, err
	}
	defer j.Rollback()
	err = r.files.base.View(func(tx *store.Tx) error {
		c := &check{cfg: &r.cfg, files: r.files, j: j, tx: tx, served: r.state.position()}
		p, err := readPosition(tx)
		if err != nil || p.timeline == c.served.timeline && p.rev > c.served.rev || r.files.barrier.isJournalBehind() {
			return err
		}
		caughtUp = true
		steps := []func(context.Context) error{
			c.checkFiles, c.checkPosition, c.checkTerritories, c.checkChain, c.checkOverlay,
		}
		for _, step := range steps {
			if err := step(ctx); err != nil {
				return err
			}
		}
		findings = c.findings
		return nil
	})
	return findings, caughtUp, err
}

// A check collects the findings for one consistent view of the journal and the base.
type check struct {
	cfg      *Config
	files    *files
	j        *store.JournalTx
	tx       *store.Tx
	served   position
	findings []Finding
}

func (c *check) addFinding(file, bucket, item, format string, args ...any) {
	c.findings = append(c.findings, Finding{file, store.Finding{Bucket: bucket, Item: item, Detail: fmt.Sprintf(format, args...)}})
}

func (c *check) checkFiles(ctx context.Context) error {
	base, err := c.tx.Check(ctx)
	if err != nil {
		return err
	}
	journal, err := c.j.Check(ctx, c.tx.Schema())
	for _, f := range base {
		c.findings = append(c.findings, Finding{"base", f})
	}
	for _, f := range journal {
		c.findings = append(c.findings, Finding{"journal", f})
	}
	return err
}

// checkPosition verifies that the files are not behind the position that was already served.
func (c *check) checkPosition(context.Context) error {
	p, err := readPosition(c.tx)
	if err != nil {
		return err
	}
	if p.timeline == c.served.timeline && p.rev < c.served.rev {
		c.addFinding("base", "state", "rev", "the cursor went back from %d to %d", c.served.rev, p.rev)
	}
	if p.timeline == c.served.timeline && p.decidedSeq < c.served.decidedSeq {
		c.addFinding("base", "meta", metaDecided, "the last decided sequence number went back from %d to %d", c.served.decidedSeq, p.decidedSeq)
	}
	return nil
}

// checkTerritories looks for records of territories that the site was not granted. During a bootstrap, the base
// can have records before it has the grants.
func (c *check) checkTerritories(context.Context) error {
	if rev, err := c.tx.Rev(); rev == 0 || err != nil {
		return err
	}
	granted, err := grantsOf(c.tx, c.cfg.ID.Site)
	if err != nil {
		return err
	}
	for t := range c.tx.Territories() {
		if granted.writable(t) {
			continue
		}
		code, err := territoryCode(c.tx, t)
		if err != nil {
			return err
		}
		c.addFinding("base", "live", code, "the base has records of a territory that is not granted to this site")
	}
	return nil
}

// checkChain verifies the hash chain from the first outbox entry to the last, and that the last one
// matches the sequence number and chain hash in the journal's identity.
func (c *check) checkChain(ctx context.Context) error {
	id, err := c.j.Identity()
	if err != nil {
		return err
	}
	var prev *store.Entry
	for e, err := range c.j.Outbox(0) {
		if err == nil {
			err = ctx.Err()
		}
		if err != nil {
			return err
		}
		c.checkEntry(prev, e, id)
		prev = &e
	}
	if prev != nil && (prev.Seq+1 != id.NextSeq || prev.Chain != id.Chain) {
		c.addFinding("journal", "outbox", fmt.Sprint(prev.Seq), "the last outbox entry does not match the journal identity, which ends at %d", id.NextSeq-1)
	}
	return nil
}

func (c *check) checkEntry(prev *store.Entry, e store.Entry, id store.Identity) {
	item := fmt.Sprint(e.Seq)
	if e.Redacted { // its content is gone
		if prev != nil && e.Seq != prev.Seq+1 {
			c.addFinding("journal", "outbox", item, "entry does not follow entry %d", prev.Seq)
		}
		return
	}
	m, err := crm.DecodeMutation(e.Bytes)
	switch {
	case err != nil:
		c.addFinding("journal", "outbox", item, "%v", err)
	case m.Node != id.Node || m.Seq != e.Seq:
		c.addFinding("journal", "outbox", item, "entry holds mutation %d of node %d", m.Seq, m.Node)
	case crm.Chain(m.Prev, e.Bytes) != e.Chain:
		c.addFinding("journal", "outbox", item, "chain hash mismatch")
	case prev != nil && m.Prev != prev.Chain:
		c.addFinding("journal", "outbox", item, "entry does not follow entry %d", prev.Seq)
	}
}

// checkOverlay rebuilds the overlay from the outbox and compares it with the stored one. The transaction
// is rolled back.
func (c *check) checkOverlay(context.Context) error {
	if rev, err := c.tx.Rev(); err != nil || rev == 0 {
		return err
	}
	before, err := overlayBytes(c.j)
	if err != nil {
		return err
	}
	rb, err := c.files.newRebaser(c.j, c.tx)
	if err != nil {
		return err
	}
	if _, err := confirm(c.j, c.tx, c.cfg.ID.Node, 0, c.served.decidedSeq, c.served.rev); err != nil {
		return err
	}
	if err := rb.Rebuild(); err != nil {
		return err
	}
	after, err := overlayBytes(c.j)
	if err != nil {
		return err
	}
	for key, b := range before {
		if !bytes.Equal(b, after[key]) {
			c.addFinding("journal", "overlay", key.String(), "record differs from the result of applying the outbox to the base")
		}
		delete(after, key)
	}
	for key := range after {
		c.addFinding("journal", "overlay", key.String(), "record is missing")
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
