package syncproto

import "github.com/tradepost-crm/tradepost/crm"

// Error codes of this package, in addition to those of crm.
const (
	CodeVersion crm.Code = "protocol_version" // the peers have no protocol version in common
	CodeFrame   crm.Code = "bad_frame"        // the peer sent a malformed frame
)

func badFrame(op, item, message string, cause error) error {
	return &crm.Error{Code: CodeFrame, Op: op, Item: item, Message: message, Err: cause}
}
