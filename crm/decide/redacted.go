package decide

import (
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
)

// DecideRedacted replaces [Decide] for a redacted mutation, whose author and content are unknown. It
// always rejects the mutation, and creates a review item in the home territory of the node that made it.
func DecideRedacted(v crm.View, redacted crm.Redacted, env Env) (crm.Decision, error) {
	d := newDecider(v, &crm.Mutation{Node: redacted.Node, Incarnation: redacted.Incarnation, Seq: redacted.Seq, Prev: redacted.Prev}, env)
	why := "the edit was lost: no master had it, and it was purged or corrupted at its branch; make the edit again if you still need it"
	item := fmt.Sprintf("edit %d of node %d", redacted.Seq, redacted.Node)
	return d.rejectedDecision(&rejection{reason: crm.Error{Code: crm.CodeRedacted, Item: item, Message: why}})
}
