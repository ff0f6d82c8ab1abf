package decide

import (
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
)

// DecideWithheld is [Decide] for a Withheld: always a rejection, with a note on
// the attention list of the author's home. Who the author was and what the edit
// changed is not known any more.
func DecideWithheld(v crm.View, w crm.Withheld, env Env) (crm.Decision, error) {
	d := newDecider(v, &crm.Mutation{Node: w.Node, Incarnation: w.Incarnation, Seq: w.Seq, Prev: w.Prev}, env)
	why := "no master had it, and its content is gone from its branch: it was purged, or its bytes were damaged; make the edit anew if it still matters"
	return d.rejected(&rejection{why: crm.Error{Code: crm.CodeWithheld, Item: fmt.Sprintf("edit %d of node %d", w.Seq, w.Node), Message: why}})
}
