package health

import (
	"errors"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/internal/peer"
)

// offline names each distinct cause in err, which may be nil, and the first known fix.
func offline(err error) []api.NodeProblem {
	message := "the node has no connection to the masters"
	if err != nil {
		message += ": " + strings.Join(causesOf(err), "; ")
	}
	remedy := "Check the WAN connection and the masters' firewall. If a provider hosts your organization, ask whether it is suspended."
	if e, ok := errors.AsType[*peer.DialError](err); ok {
		remedy = RemedyOf(e)
	}
	return warning(CodeOffline, message, remedy)
}

// RemedyOf returns the fix of e as a sentence.
func RemedyOf(e *peer.DialError) string { return strings.ToUpper(e.Fix[:1]) + e.Fix[1:] + "." }

func causesOf(err error) (causes []string) {
	errs := []error{err}
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		errs = joined.Unwrap()
	}
	for _, err := range errs {
		if e, ok := errors.AsType[*peer.DialError](err); ok {
			err = e.Err
		}
		causes = append(causes, strings.ReplaceAll(err.Error(), "\n", "; "))
	}
	slices.Sort(causes) // the order of the upstreams changes
	return slices.Compact(causes)
}
