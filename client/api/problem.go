package api

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Problem is an error response (RFC 9457).
type Problem struct {
	Type      string   `json:"type"` // a relative reference to the code's documentation
	Title     string   `json:"title"`
	Status    int      `json:"status,omitempty"`
	Detail    string   `json:"detail"` // what is wrong and what to do about it
	Code      crm.Code `json:"code"`
	Op        string   `json:"op,omitempty"`
	Item      string   `json:"item,omitempty"` // the field, record, header or parameter at fault
	RequestID string   `json:"request_id,omitempty"`
	Outcome   *Outcome `json:"outcome,omitempty"` // set if the masters rejected an edit
}

// Err returns the error that the problem describes.
func (p *Problem) Err() *crm.Error {
	return &crm.Error{Code: p.Code, Op: p.Op, Item: p.Item, Message: p.Detail}
}

// IsRecordError reports whether an error code is about the records of an edit, rather than about the node
// or the caller. If an edit of several records fails with such a code, some of them may succeed when sent
// separately.
func IsRecordError(code crm.Code) bool {
	return slices.Contains([]crm.Code{
		crm.CodeInvalid,
		crm.CodeUnknownEntity,
		crm.CodeUnknownField,
		crm.CodeRequired,
		crm.CodeNotFound,
		crm.CodeExists,
		crm.CodeDuplicateKey,
		crm.CodePossibleDuplicate,
		crm.CodeDeleted,
		crm.CodeErased,
		crm.CodeTransition,
		CodePluginRejected,
		crm.CodeApproval,
		crm.CodeRule,
		crm.CodeInvariant,
		crm.CodeIssued,
		crm.CodeGuard,
		crm.CodeDependsOn,
		crm.CodeConflict,
		crm.CodeReadOnly,
		crm.CodeRetired,
		crm.CodeTooLarge,
		crm.CodeRedacted,
		crm.CodePoison,
		crm.CodeTampered,
	}, code)
}

// Error codes for HTTP-level failures.
const (
	CodeMethod      crm.Code = "method_not_allowed"     // the path exists, but not with this method
	CodeMediaType   crm.Code = "unsupported_media_type" // the body is not application/json
	CodeRateLimited crm.Code = "rate_limited"           // the caller has exceeded the rate limit

	CodeConcurrencyLimit crm.Code = "concurrency_limit" // the caller has too many requests of one kind in progress
)
