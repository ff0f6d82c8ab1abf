package rollout

import (
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/topology"
	"github.com/tradepost-crm/tradepost/store"
)

// readTokens finds the unused join tokens that were created during the active rollout for the sites where
// it adds nodes. Only masters store join tokens.
func (s *State) readTokens(r *store.Reader) error {
	if !s.State.Active() {
		return nil
	}
	for rec, err := range r.Scan(r.Schema().EntityByID(crm.EntityJoinToken)) {
		if err != nil {
			return err
		}
		addsNodeAtSite := func(step topology.Step) bool {
			return step.Action == topology.Add && s.Plan.Move.Hosts[step.Site].Site == rec.Value(crm.JoinTokenSite).Str()
		}
		if rec.Stamp.Rev > s.beginRev && rec.Value(crm.JoinTokenStatus).Str() == "open" && slices.ContainsFunc(s.Plan.Steps, addsNodeAtSite) {
			s.unusedTokens, s.versions[rec.ID] = append(s.unusedTokens, rec.ID), r.Version(rec)
		}
	}
	return nil
}

// expireTokenOps returns the ops that expire the tokens found by readTokens. Otherwise anyone with an
// unused token for a master could join the cluster and obtain every record and the cluster's key.
func (s *State) expireTokenOps(at time.Time) (ops []crm.Op) {
	for _, id := range s.unusedTokens {
		ops = append(ops, s.patch(crm.EntityJoinToken, id, crm.Input{Field: crm.JoinTokenUntil, Value: crm.InstantValue(at)}))
	}
	return ops
}
