package decide

import (
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
)

// PoisonMessage is the message of a rejection with [crm.CodePoison].
const PoisonMessage = "the edit was rejected because it crashed the masters; make the change in a different way, and report this bug"

// DecidePoison replaces [Decide] for a mutation that crashed a master. It always rejects the mutation, and
// creates a review item with the edit's ops in the author's home territory.
func DecidePoison(v crm.View, m *crm.Mutation, env Env) (crm.Decision, error) {
	reason := crm.Error{Code: crm.CodePoison, Item: fmt.Sprintf("edit %d of node %d", m.Seq, m.Node), Message: PoisonMessage}
	return newDecider(v, m, env).rejectedDecision(&rejection{reason: reason})
}
