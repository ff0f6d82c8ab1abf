package replica

import (
	"cmp"
	"context"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// Try is a dry run of Commit. It returns the decision without saving anything or assigning document
// numbers. It returns the same errors as Commit.
func (r *Replica) Try(_ context.Context, req crm.Request) (dec crm.Decision, err error) {
	if err := r.state.ready(); err != nil {
		return dec, err
	}
	err = r.files.viewBoth(func(j *store.JournalTx, tx *store.Tx) error {
		w, err := r.committer.newWriter(j, tx)
		if err != nil {
			return err
		}
		result, refusal, failure := w.evaluate(req)
		dec = result.decision
		return cmp.Or(failure, refusal)
	})
	return dec, r.repairer.handleCorruption(err)
}
