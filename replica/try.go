package replica

import (
	"cmp"
	"context"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// Try returns what Commit would make of the edit now. Nothing is taken, and what is new has no
// document number yet. The errors are those of Commit.
func (r *Replica) Try(_ context.Context, req crm.Request) (dec crm.Decision, err error) {
	if err := r.Ready(); err != nil {
		return dec, err
	}
	err = r.both(func(j *store.JTx, tx *store.Tx) error {
		w, err := r.newWriter(j, tx)
		if err != nil {
			return err
		}
		judged, refusal, failure := w.judge(req)
		dec = judged.dec
		return cmp.Or(failure, refusal)
	})
	return dec, r.met(err)
}
