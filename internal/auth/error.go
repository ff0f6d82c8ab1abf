package auth

import (
	"errors"
	"fmt"
)

// Codes of [Error]. They are stable: scripts and translations depend on them.
const (
	CodeCAExists     = "auth/ca_exists"      // the directory already has a CA
	CodeCAMissing    = "auth/ca_missing"     // ca.crt or ca.key is missing
	CodeCAInvalid    = "auth/ca_invalid"     // ca.crt or ca.key cannot be used
	CodePinMismatch  = "auth/pin_mismatch"   // the server's CA does not match the join token
	CodeFileExposed  = "auth/file_exposed"   // a secret file is readable by other users
	CodeWrongCluster = "auth/wrong_cluster"  // the identity belongs to another cluster
	CodeWrongRole    = "auth/wrong_role"     // a replica where a master is required
	CodeProtocol     = "auth/protocol"       // no protocol was negotiated, or a client without a certificate requested one that needs it
	CodeNotPermitted = "auth/request_denied" // a certificate request the CA refuses to sign

	CodeCertMissing     = "auth/cert_missing"       // node.crt or node.key is missing, or a peer presented no certificate
	CodeCertInvalid     = "auth/cert_invalid"       // not a node certificate, or unreadable
	CodeCertExpired     = "auth/cert_expired"       // the certificate has expired
	CodeCertNotYetValid = "auth/cert_not_yet_valid" // the certificate is not valid yet, which means that a clock is wrong
	CodeCertWrongCA     = "auth/cert_wrong_ca"      // signed by another cluster's CA
	CodeCertKeyMismatch = "auth/cert_key_mismatch"  // the certificate does not match the key
	CodeIdentityInvalid = "auth/identity_invalid"   // not a valid node identity

	CodeJoinStringUnrecognized = "auth/join_string_foreign" // not a join token at all
	CodeJoinStringChecksum     = "auth/join_string_damaged" // mistyped or truncated
	CodeJoinStringNewer        = "auth/join_string_newer"   // made by a newer release
	CodeJoinStringInvalid      = "auth/join_string_invalid" // valid checksum but invalid contents

	CodeTokenMissing      = "auth/token_missing"       // no Authorization header
	CodeTokenNotBearer    = "auth/token_not_bearer"    // the Authorization header uses another scheme
	CodeTokenMalformed    = "auth/token_malformed"     // not in Tradepost's token format
	CodeTokenUnknown      = "auth/token_unknown"       // well formed, but not issued here
	CodeTokenInvalid      = "auth/token_invalid"       // a token entry that cannot be added or removed
	CodeServiceAccount    = "auth/service_account"     // the service account may not be used at this time or from this address
	CodeTokensFileInvalid = "auth/tokens_file_invalid" // tokens.json cannot be used

	CodeLeaseInvalid  = "auth/lease_invalid"  // the lease is not signed by a master of the cluster
	CodeLeaseReplayed = "auth/lease_replayed" // the lease is not newer than the current one
	CodeLeaseExpired  = "auth/lease_expired"  // the lease has expired

	CodePasswordWeak        = "auth/password_weak"         // a new password that is short or easy to guess
	CodeCredentialInvalid   = "auth/credential_invalid"    // a credential that this release cannot read
	CodeSessionUnknown      = "auth/session_unknown"       // the cookie matches no current session on this node
	CodeSessionExpired      = "auth/session_expired"       // the session exceeded its idle timeout or maximum age
	CodeSessionsFileInvalid = "auth/sessions_file_invalid" // sessions.json cannot be used
)

// An Error is an actionable authentication error. Its message names the file or peer and says what to do.
// It never contains a token, a key or a join token.
type Error struct {
	Code string // stable, one of the Code constants
	Msg  string // what is wrong and what to do
	Err  error  // the cause, or nil
}

// Error returns Msg, with the cause in parentheses if there is one.
func (e *Error) Error() string {
	if e.Err == nil {
		return e.Msg
	}
	return e.Msg + " (" + e.Err.Error() + ")"
}

// Unwrap returns the cause, or nil.
func (e *Error) Unwrap() error { return e.Err }

// CodeOf returns the code of the first [*Error] in err's tree, or "" if there is none.
func CodeOf(err error) string {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Code
	}
	return ""
}

func newError(code, format string, args ...any) error {
	return &Error{Code: code, Msg: fmt.Sprintf(format, args...)}
}

func wrapError(code string, cause error, format string, args ...any) error {
	return &Error{Code: code, Msg: fmt.Sprintf(format, args...), Err: cause}
}
