package importer

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// A newTarget is a record that the import creates because rows link to it and it does not exist. It is created
// in the same mutation as a row that needs it, so a refused row leaves no record behind.
type newTarget struct {
	linkRef
	draft *draft
	id    crm.RecordID
	round int   // 1 if it links to no other new target, otherwise one more than the highest round among those
	order int   // position among the batch's new targets, which ascends with round
	step  *step // the op that creates it; it has no item
	err   error // why it cannot be created; errNotPlanned until that is known

	mu      sync.Mutex // held while a mutation that creates it is sent; protects the fields below
	created bool
	seqs    []crm.Seq // the mutation that created it, if that is unconfirmed
}

var errNotPlanned = &crm.Error{Code: crm.CodeInternal, Message: "a linked record was not created"}

// planTargets prepares the creation of the missing link targets in dependency order. It tries each without
// its rows, because the refusal of a mutation does not say which op caused it.
func (r *runner) planTargets(ctx context.Context) error {
	all := slices.Collect(maps.Values(r.newTargets))
	for _, nt := range all {
		r.computeRound(nt)
	}
	slices.SortFunc(all, func(a, b *newTarget) int {
		return cmp.Or(a.round-b.round, cmp.Compare(a.mapping.entity.ID, b.mapping.entity.ID), a.draft.row.line-b.draft.row.line)
	})
	for i, nt := range all {
		nt.order = i
	}
	for _, round := range byRound(all) {
		var valid []*newTarget
		for _, nt := range round {
			if nt.step, nt.err = r.createStep(nt); nt.err == nil && !r.DryRun {
				valid = append(valid, nt)
			}
		}
		for chunk := range slices.Chunk(valid, mutationRows) {
			if err := r.tryTargets(ctx, chunk); err != nil {
				return err
			}
		}
	}
	return nil
}

// computeRound sets and returns the round of a link target.
func (r *runner) computeRound(nt *newTarget) int {
	if nt.round > 0 {
		return nt.round
	}
	nt.round = 1 // also breaks cycles, such as companies that own each other
	for _, l := range nt.draft.links {
		if linkTarget := r.newTargets[l.key()]; linkTarget != nil {
			nt.round = max(nt.round, r.computeRound(linkTarget)+1)
		}
	}
	return nt.round
}

// byRound splits sorted targets into their rounds.
func byRound(targets []*newTarget) (out [][]*newTarget) {
	for i, nt := range targets {
		if i == 0 || nt.round != targets[i-1].round {
			out = append(out, nil)
		}
		out[len(out)-1] = append(out[len(out)-1], nt)
	}
	return out
}

func (r *runner) createStep(nt *newTarget) (*step, error) {
	if rowErr := r.fillLinks(nt.draft, nil); rowErr != nil {
		return nil, &crm.Error{Code: rowErr.code, Message: rowErr.text}
	}
	changes, err := nt.draft.changes(nil)
	if err != nil {
		return nil, err
	}
	return &step{edit: Edit{Entity: nt.mapping.entity.ID, Record: nt.id}, cells: inputs(changes), targets: r.neededTargets(nt.draft, nil)}, nil
}

// tryTargets sets the error of each target that the node would refuse to create.
func (r *runner) tryTargets(ctx context.Context, targets []*newTarget) error {
	return Bisect(targets, func(targets []*newTarget) error {
		steps := make([]*step, len(targets))
		for i, nt := range targets {
			steps[i] = nt.step
		}
		_, err := r.Node.Try(ctx, r.request(targetsOf(steps), steps))
		return err
	}, func(nt *newTarget, refusalErr error) error {
		if nt.err = refusalErr; crm.CodeOf(refusalErr) != crm.CodeExists {
			return nil
		}
		// The derived id is taken, so the record was created earlier and then renamed or deleted.
		if nt.err = r.checkNotDeleted(ctx, nt); nt.err == nil {
			r.linkTargets[nt.key()] = []candidate{{nt.id, nt.value}}
			delete(r.newTargets, nt.key())
		}
		return nil
	})
}

// checkNotDeleted returns an error if the record with the link target's id was deleted.
func (r *runner) checkNotDeleted(ctx context.Context, nt *newTarget) error {
	_, err := r.Node.Read(ctx, crm.Consistency{Level: crm.Local}, func(rd *store.Reader) error {
		rec, err := rd.Record(nt.mapping.entity.ID, nt.id)
		if err == nil && rec != nil && rec.Deleted {
			err = deletedError(nt.mapping.entity, rec)
		}
		return err
	})
	return err
}

// neededTargets returns the new targets that a draft with filled links needs, directly or through others.
// existing may be nil.
func (r *runner) neededTargets(d *draft, existing *existingRecord) (out []*newTarget) {
	if len(r.newTargets) == 0 {
		return nil
	}
	for _, l := range d.links {
		if nt := r.newTargets[l.key()]; nt != nil && d.values[l.field].Link() == nt.id && existing.value(l.field).Link() != nt.id {
			out = append(append(out, nt.step.targets...), nt)
		}
	}
	return out
}

// targetsOf returns the distinct new targets that the steps need, in dependency order.
func targetsOf(steps []*step) (out []*newTarget) {
	for _, s := range steps {
		out = append(out, s.targets...)
	}
	slices.SortFunc(out, func(a, b *newTarget) int { return a.order - b.order })
	return slices.Compact(out)
}

// lockMissingTargets locks and returns the targets of the steps that are not created yet. It waits for any
// concurrent mutation that may create one. Locks are taken in the targets' order, which prevents deadlock.
func lockMissingTargets(steps []*step) (missing []*newTarget) {
	for _, nt := range targetsOf(steps) {
		if nt.mu.Lock(); nt.created {
			nt.mu.Unlock()
		} else {
			missing = append(missing, nt)
		}
	}
	return missing
}

// commitWithTargets commits the steps of a batch, and counts the link targets that were created with them.
func (r *runner) commitWithTargets(ctx context.Context, steps []*step) error {
	targets := targetsOf(steps)
	for _, round := range byRound(targets) { // an undo reverts a record before those that were logged earlier
		creates := make([]*step, len(round))
		for i, nt := range round {
			creates[i] = nt.step
		}
		if err := r.logSteps(creates); err != nil {
			return err
		}
	}
	err := r.commit(ctx, steps)
	for _, nt := range targets {
		if nt.created || r.DryRun {
			r.countLinkTarget(nt.step.edit, nt.seqs)
			r.linkTargets[nt.key()] = []candidate{{nt.id, nt.value}}
		}
	}
	return err
}
