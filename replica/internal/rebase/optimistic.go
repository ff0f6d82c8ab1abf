package rebase

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// invalidatedKeys filters the dependency keys of confirmed mutations and of base changes down to those
// that may affect pending mutations. A record whose committed state matches the optimistic one is only
// dropped from the overlay, because nothing changes for mutations that read it. Otherwise a whole pending
// import would be rebased for each batch that confirms one of its products.
//
// The keys in changed are in the order of AppendChangeKeys: each record, followed by its subjects.
// matchCache holds the results of matchesOverlay since the base changed.
func (rb *Rebaser) invalidatedKeys(
	confirmed [][]store.RecordKey, changed []store.RecordKey, matchCache map[store.RecordKey]bool,
) (out []store.RecordKey, err error) {
	timestampEntities := rb.env.Business.TimestampDependencies(rb.view.Schema())
	matchesOverlay := func(k store.RecordKey) bool {
		matches, ok := matchCache[k]
		if !ok && err == nil {
			matches, err = rb.matchesOverlay(k, slices.Contains(timestampEntities, k.Entity))
			if matchCache[k] = matches; matches {
				err = rb.j.DropOverlay(rb.view.Schema(), k.Entity, k.ID)
			}
		}
		return matches
	}
	for _, deps := range confirmed {
		if slices.ContainsFunc(deps, func(k store.RecordKey) bool { return k.Entity != 0 && !matchesOverlay(k) }) {
			out = append(out, deps...)
		}
	}
	unchanged := false
	for _, k := range changed {
		if k.Entity != 0 {
			unchanged = matchesOverlay(k)
		}
		if !unchanged {
			out = append(out, k)
		}
	}
	return out, err
}

// matchesOverlay reports whether the record is the same in the base and the overlay. If so, no mutation
// that is still pending has written it, because the stamps would differ. The masters correct the branch's
// timestamps, so those are compared only if usesTimestamps is set, which means that rules read them.
func (rb *Rebaser) matchesOverlay(k store.RecordKey, usesTimestamps bool) (bool, error) {
	overlaid, err := rb.j.Overlay(k.Entity, k.ID)
	if overlaid == nil || err != nil {
		return false, err
	}
	rec, err := rb.tx.Record(k.Entity, k.ID)
	return rec != nil && err == nil && sameDecision(overlaid, rec) && (!usesTimestamps || sameTimes(overlaid, rec)), err
}

// sameDecision reports whether two states of a record result from the same mutations and differ at most in
// when those were decided.
func sameDecision(a, b *crm.Record) bool {
	return a.Deleted == b.Deleted && a.Root == b.Root && a.Territory == b.Territory && sameEdit(a.Stamp, b.Stamp) &&
		slices.EqualFunc(a.Cells, b.Cells, func(x, y crm.Cell) bool {
			return x.Field == y.Field && sameEdit(x.Stamp, y.Stamp) && slices.EqualFunc(x.Elems, y.Elems, sameEdit) &&
				(x.Field == crm.FieldCreatedAt || x.Value.Equal(y.Value) && x.Value.Scale() == y.Value.Scale())
		})
}

func sameTimes(a, b *crm.Record) bool {
	return a.Value(crm.FieldCreatedAt).Equal(b.Value(crm.FieldCreatedAt)) && a.Value(crm.FieldUpdatedAt).Equal(b.Value(crm.FieldUpdatedAt))
}

func sameEdit(a, b crm.Stamp) bool { return a.Node == b.Node && a.Seq == b.Seq }
