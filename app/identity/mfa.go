package identity

import (
	"context"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

// CodeMFASetupRequired means that the user's role requires MFA but the session was authenticated with a
// single factor.
const CodeMFASetupRequired crm.Code = "mfa_setup_required"

// PendingMFA is the MFA step that a session must still complete because of its user's role.
type PendingMFA string

// The pending MFA states. They apply only to single-factor sign-in methods; an OpenID provider enforces
// its own MFA policy.
const (
	MFASatisfied         PendingMFA = ""
	MFANeedsSetup        PendingMFA = "set_up"  // the user has only a password and must add a passkey or an authenticator app
	MFANeedsConfirmation PendingMFA = "confirm" // the user has a second factor but signed in without it, and must present it
)

// singleFactorMethods lists the sign-in methods that verify only one factor.
var singleFactorMethods = []string{"password", "invitation"}

// pendingMFA returns the MFA step that a session must still complete. Sessions created before the role
// required MFA are exempt.
func (a *Authenticator) pendingMFA(ctx context.Context, usr User, s auth.Session) (PendingMFA, error) {
	if usr.mfaRequiredSince.IsZero() || s.CreatedAt.Before(usr.mfaRequiredSince) || !slices.Contains(singleFactorMethods, s.Method) {
		return MFASatisfied, nil
	}
	withCredentials, err := a.findUser(ctx, "", usr.ID)
	if len(withCredentials.credentialsOfKind("passkey"))+len(withCredentials.credentialsOfKind("totp")) > 0 {
		return MFANeedsConfirmation, err
	}
	return MFANeedsSetup, err
}

// Err returns the error for a session with pending MFA, or nil if nothing is pending.
func (p PendingMFA) Err() error {
	message := map[PendingMFA]string{
		MFANeedsSetup: "your role requires two-factor authentication: " +
			"add a passkey or an authenticator app at /signin/account to continue",
		MFANeedsConfirmation: "your role requires two-factor authentication: " +
			"confirm with your passkey at /signin/account, or sign in again with a code from your authenticator app",
	}[p]
	if message == "" {
		return nil
	}
	return &crm.Error{Code: CodeMFASetupRequired, Item: "session", Message: message}
}

// MarkAuthenticated records that the session's user has just authenticated with the given method.
// Enrolling a second factor counts as authenticating with it.
func (a *Authenticator) MarkAuthenticated(s auth.Session, method string) (SignInResult, error) {
	var result SignInResult
	var err error
	result.Secret, result.Session, err = a.cfg.Sessions.Reauthenticate(s.ID, method, a.cfg.Now())
	return result, err
}
