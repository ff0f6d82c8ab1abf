package api

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Problem is an error answer (RFC 9457).
type Problem struct {
	Type      string       `json:"type"` // a relative reference to the code's documentation
	Title     string       `json:"title"`
	Status    int          `json:"status,omitempty"`
	Detail    string       `json:"detail"` // what is wrong and what to do about it
	Code      crm.Code     `json:"code"`
	Op        string       `json:"op,omitempty"`
	Item      string       `json:"item,omitempty"` // which field, record, header or parameter
	RequestID string       `json:"request_id,omitempty"`
	Outcome   *OutcomeText `json:"outcome,omitempty"` // of an edit that the master rejected
}

// Err returns the error that the problem describes.
func (p *Problem) Err() *crm.Error {
	return &crm.Error{Code: p.Code, Op: p.Op, Item: p.Item, Message: p.Detail}
}

// RecordError reports whether an error code is about the records of an edit, rather than about
// the node or the caller. A batch that fails with such a code may succeed in part.
func RecordError(code crm.Code) bool {
	return slices.Contains([]crm.Code{
		crm.CodeInvalid,
		crm.CodeUnknownEntity,
		crm.CodeUnknownField,
		crm.CodeRequired,
		crm.CodeNotFound,
		crm.CodeExists,
		crm.CodeDuplicateKey,
		crm.CodeResembles,
		crm.CodeDeleted,
		crm.CodeErased,
		crm.CodeTransition,
		crm.CodeApproval,
		crm.CodeRule,
		crm.CodeGuard,
		crm.CodeDependsOn,
		crm.CodeConflict,
		crm.CodeReadOnly,
		crm.CodeRetired,
		crm.CodeTooLarge,
		crm.CodeWithheld,
		crm.CodePoison,
		crm.CodeTampered,
	}, code)
}

// Codes of errors in the use of HTTP.
const (
	CodeMethod    crm.Code = "method_not_allowed"     // the path exists, but not with this method
	CodeMediaType crm.Code = "unsupported_media_type" // the body is not application/json
	CodeLoad      crm.Code = "too_much_load"          // the caller has exceeded the rate limit
)
