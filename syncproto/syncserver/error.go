package syncserver

import (
	"errors"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// Error codes of a rejected handshake.
const (
	CodeWrongCluster crm.Code = "wrong_cluster" // the node belongs to another cluster
	CodeWrongNode    crm.Code = "wrong_node"    // the node ID in the Hello does not match the certificate
)

// CodeClonedNode ends a session because another disk with the same node ID is connected.
const CodeClonedNode crm.Code = "cloned_node"

// ErrOutcomeUnknown is wrapped by errors after which a Submission may still be committed. Resubmit the
// same bytes; duplicates are harmless.
var ErrOutcomeUnknown = errors.New("the outcome is unknown")

// Reasons for ending a session.
var (
	errReplaced         = errors.New("the node opened another session")
	errIdleTimeout      = errors.New("session idle timeout")
	errMaxAge           = errors.New("session reached its maximum age")
	errRejected         = errors.New("rejection sent to the replica")
	errTooManyPushes    = errors.New("too many pending pushes")
	errHandshakeRate    = errors.New("handshake rate limit exceeded")
	errProtocolOutdated = errors.New("a newer protocol version is available")
)

// NoLeaderError returns the error for an operation that requires a leader when there is none.
func NoLeaderError(op string) error {
	return &crm.Error{Code: crm.CodeNoLeader, Op: op, Message: "no cluster leader; try again when a majority of the masters can reach each other"}
}

// IsTransient reports whether a later retry may succeed.
func IsTransient(err error) bool {
	switch crm.CodeOf(err) {
	case crm.CodeNoLeader, crm.CodeUnavailable, crm.CodeTimeout, crm.CodeStale:
		return true
	}
	return false
}

// Refusal converts an error to the Refused frame that ends a peer's session.
func Refusal(reason error) *syncproto.Refused {
	return &syncproto.Refused{Code: crm.CodeOf(reason), Message: reason.Error()}
}

// UnexpectedFrameError returns the error for a frame that is not valid at this point in the protocol.
func UnexpectedFrameError(f syncproto.Frame) error {
	return &crm.Error{Code: syncproto.CodeFrame, Op: "receive frame", Item: f.Kind().String(), Message: "unexpected frame; run the same version on all masters"}
}
