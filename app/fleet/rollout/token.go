package rollout

import (
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/placement"
	"github.com/tradepost-crm/tradepost/store"
)

// readTokens finds the unused join tokens that were made during an active rollout for the sites to which it adds
// nodes. Only masters have them.
func (s *State) readTokens(r *store.Reader) error {
	if !s.State.Active() {
		return nil
	}
	for rec, err := range r.Scan(r.Schema().EntityByID(crm.EntityJoinToken)) {
		if err != nil {
			return err
		}
		adds := func(step placement.Step) bool {
			return step.Action == placement.Add && s.Plan.Move.Hosts[step.Site].Site == rec.Value(crm.JoinTokenSite).Str()
		}
		if rec.Stamp.Rev > s.begun && rec.Value(crm.JoinTokenStatus).Str() == "open" && slices.ContainsFunc(s.Plan.Steps, adds) {
			s.tokens, s.seen[rec.ID] = append(s.tokens, rec.ID), r.Token(rec)
		}
	}
	return nil
}

// endTokens returns the ops by which those expire: a forgotten bundle of a master would give away every record and
// the cluster's key.
func (s *State) endTokens(at time.Time) (ops []crm.Op) {
	for _, id := range s.tokens {
		ops = append(ops, s.patch(crm.EntityJoinToken, id, crm.Input{Field: crm.JoinTokenUntil, Value: crm.InstantValue(at)}))
	}
	return ops
}
