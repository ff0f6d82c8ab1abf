package server

import (
	"github.com/tradepost-crm/tradepost/client/api"
)

// problemChecks find the problems of a node's components, which are part of its health.
type problemChecks []func() *api.NodeProblem

// add registers a check, which returns nil if all is well. Call it only while the node opens. The check also runs for
// anonymous requests, so it must be cheap and safe for concurrent use.
func (p *problemChecks) add(check func() *api.NodeProblem) { *p = append(*p, check) }

func (p *problemChecks) current() (problems []api.NodeProblem) {
	for _, check := range *p {
		if problem := check(); problem != nil {
			problems = append(problems, *problem)
		}
	}
	return problems
}
