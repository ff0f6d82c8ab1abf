// Package analytics holds the errors that the statistical algorithms in its subpackages share.
//
// The algorithms are pure and deterministic. They return one of these errors instead of NaN or a guess.
package analytics

import (
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
)

// Error codes of analyses.
const (
	CodeInsufficientData crm.Code = "insufficient_data"
	CodeNotConverged     crm.Code = "not_converged"
)

// InsufficientData returns a [CodeInsufficientData] error. what is a plural noun phrase, such as "customers
// with a repeat purchase".
func InsufficientData(what string, have, need int) error {
	return &crm.Error{Code: CodeInsufficientData, Message: fmt.Sprintf("not enough data: this analysis needs at least %d %s, and found %d", need, what, have)}
}

// InsufficientOrders is [InsufficientData] for something that is counted in orders or invoices.
func InsufficientOrders(what string, have, need int) error {
	return InsufficientData(what+" (not counting draft, canceled or void documents)", have, need)
}

// NotConverged returns a [CodeNotConverged] error for the named method. advice says what the user can change.
func NotConverged(method, advice string) error {
	return &crm.Error{Code: CodeNotConverged, Message: fmt.Sprintf("the %s fit did not converge; %s", method, advice)}
}
