package identity

import (
	"context"
	"crypto/rand"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// PasswordResetTTL is the lifetime of a password reset link.
const PasswordResetTTL = time.Hour

// ThrottleResetRequest returns a [CodeTooManyAttempts] error if the client's address has made too many attempts.
func (a *Authenticator) ThrottleResetRequest(client Client) error {
	return checkThrottle(&a.addressThrottle, Subnet(client.Address), a.cfg.Now())
}

// BeginPasswordReset replaces a user's invitation with one that lasts an hour, and returns its secret. The secret is
// "" if no active user with a password has the email address, or if too many resets were requested for that user.
// Its timing reveals whether the address is known, so the requester must not wait for it.
func (a *Authenticator) BeginPasswordReset(ctx context.Context, email string) (usr User, secret string, err error) {
	usr, err = a.findUser(ctx, email, crm.RecordID{})
	// Access to a mailbox must not add a password to a user who has only a passkey or single sign-on.
	if err != nil || len(usr.credentialsOfKind("password")) == 0 || a.resetThrottle.Take(usr.ID.String(), a.cfg.Now()) > 0 {
		return usr, "", err
	}
	secret = rand.Text()
	c := a.newCredentialChange(usr.Email, "invitation", usr)
	c.drop(usr.credentialsOfKind("invitation")...)
	c.add(Credential{Kind: "invitation", key: hashSecret(secret), ExpiresAt: c.now.Add(PasswordResetTTL)})
	return usr, secret, a.commit(ctx, c)
}
