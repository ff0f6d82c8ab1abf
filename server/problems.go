package server

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/meter"
	"github.com/tradepost-crm/tradepost/replica"
)

// problemChecks find the problems that a node shows in its status, in the web app and on the sign-in page.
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

func (p *problemChecks) codes() (codes []crm.Code) {
	for _, problem := range p.current() {
		codes = append(codes, problem.Code)
	}
	return codes
}

func (p *problemChecks) metric() prometheus.Collector {
	const help = "Problems that the node currently shows to its users; always 1."
	return meter.NewFuncCollector("node_problem", help, func(report meter.ReportFunc) {
		for _, problem := range p.current() {
			report(1, string(problem.Code))
		}
	}, "code")
}

// unknownNodeProblem reports that the masters refuse a replica's identity, as they do if it joined after a restored backup.
func unknownNodeProblem(s replica.Status) *api.NodeProblem {
	if s.Connected || s.Code != crm.CodeNodeUnknown {
		return nil
	}
	return &api.NodeProblem{Code: s.Code, Blocking: true,
		Message: "This node cannot sync, because the masters do not recognize it",
		Remedy:  "Have head office import its second copy; " + crm.ReplaceNodeAdvice + "."}
}
