package privacy

import (
	"context"
	"encoding/base64"
	"errors"
	"regexp"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/store"
)

// rootKeyRetention is the minimum time for which a replaced root key is kept. By then, records deleted while it was
// current can no longer be restored, and a branch that lacks its successor accepts no more edits.
const rootKeyRetention = auth.MaxOfflineDays * 24 * time.Hour

// retirementCutoff returns a time such that no unsent edit or open review item needs a root key that was replaced
// before it.
func (re reencryptor) retirementCutoff(ctx context.Context, now time.Time) (time.Time, error) {
	ring, cutoff := re.Keys.Ring(), now.Add(-rootKeyRetention)
	if ring.DropSuperseded(cutoff) == ring {
		return cutoff, nil
	}
	_, err := re.node.Read(ctx, app.Local, func(r *store.Reader) error {
		unsent, unsentErr := cutoffsOfReplicas(r, now)
		inReview, err := cutoffsOfReviews(r, ring)
		cutoff = slices.MinFunc(append(slices.Concat(unsent, inReview), cutoff), time.Time.Compare)
		return errors.Join(unsentErr, err)
	})
	return cutoff, err
}

// cutoffsOfReplicas counts the retention from each replica's last committed edit, because its unsent edits are all
// later. Its last contact would not do: on a slow link, the outbox arrives long after it. A removed replica counts for
// one more period, in which its second copy can be taken in.
func cutoffsOfReplicas(r *store.Reader, now time.Time) (cutoffs []time.Time, _ error) {
	for node, err := range r.Scan(r.Schema().EntityByID(crm.EntityNode)) {
		if err != nil {
			return nil, err
		}
		status := node.Cell(crm.NodeStatus)
		isGone := status != nil && status.Value.Str() == "removed" && now.Sub(status.Stamp.HLC.Time()) > rootKeyRetention
		if isGone || node.Value(crm.NodeRole).Str() != string(auth.RoleReplica) {
			continue
		}
		state, _, err := r.NodeState(crm.NodeID(node.Value(crm.NodeNumber).Int()))
		if err != nil {
			return nil, err
		}
		lastEdit := max(state.LastHLC.Millis(), node.Value(crm.FieldCreatedAt).Time().UnixMilli())
		cutoffs = append(cutoffs, time.UnixMilli(lastEdit).Add(-rootKeyRetention))
	}
	return cutoffs, nil
}

// encryptedJSON matches an encrypted value in the JSON fields of a review item.
var encryptedJSON = regexp.MustCompile(`"encrypted":"([^"]+)"`)

// cutoffsOfReviews returns the start of each root key that an open review item uses. These values are not re-encrypted.
func cutoffsOfReviews(r *store.Reader, ring *fieldcrypt.Ring) (cutoffs []time.Time, _ error) {
	for item, err := range r.Scan(r.Schema().EntityByID(crm.EntityReview)) {
		if err != nil {
			return nil, err
		}
		if item.Value(crm.ReviewStatus).Str() != "open" {
			continue
		}
		for _, c := range item.Cells {
			for _, match := range encryptedJSON.FindAllStringSubmatch(c.Value.Str(), -1) {
				ciphertext, _ := base64.StdEncoding.DecodeString(match[1]) // other text is not an envelope
				envelope, err := fieldcrypt.ParseEnvelope(crm.EncryptedValue(ciphertext))
				if root := ring.Root(envelope.Root); err == nil && root != nil && !root.Dropped() {
					cutoffs = append(cutoffs, time.UnixMilli(root.ActiveFrom))
				}
			}
		}
	}
	return cutoffs, nil
}
