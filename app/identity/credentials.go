package identity

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/store"
)

// Limits on credentials.
const (
	InvitationTTL     = 3 * 24 * time.Hour
	recoveryCodeCount = 10
	maxPasskeys       = 20
)

// SetPassword replaces all of a user's credentials with a password and signs the user out on all nodes. No
// credential is kept, because an attacker may have added it. The error has
// [auth.CodePasswordWeak] if the password is easy to guess.
func (a *Authenticator) SetPassword(ctx context.Context, actor string, user crm.RecordID, password string) error {
	usr, err := a.requireUser(ctx, user)
	if err != nil {
		return err
	}
	c := a.newCredentialChange(actor, "password", usr)
	c.reset(usr)
	_, err = a.storePassword(ctx, c, usr, password)
	return err
}

// requireUser returns the active user with that ID, or a crm.CodeNotFound error.
func (a *Authenticator) requireUser(ctx context.Context, id crm.RecordID) (User, error) {
	usr, err := a.findUser(ctx, "", id)
	if err == nil && usr.ID.IsZero() {
		err = &crm.Error{Code: crm.CodeNotFound, Item: id.String(), Message: "no active user has this ID"}
	}
	return usr, err
}

// reset marks c as a reset, which revokes all of the user's credentials, even those not stored on this node.
// The change must also sign the user out.
func (c *credentialChange) reset(usr User) {
	c.Intent = crm.IntentCredentialReset
	c.drop(usr.Credentials...)
}

// storePassword adds a new password and a sign-out to c, commits it, and returns the password's hash.
func (a *Authenticator) storePassword(ctx context.Context, c *credentialChange, usr User, password string) (hash string, err error) {
	if err := auth.ValidateNewPassword(password, usr.Name, usr.Email); err != nil {
		return "", err
	}
	if hash, err = a.cfg.Passwords.Hash(ctx, password); err != nil {
		return "", err
	}
	if err := a.addSignOutOp(ctx, c); err != nil {
		return "", err
	}
	c.add(Credential{Kind: "password", secret: hash})
	if err := a.commit(ctx, c); err != nil {
		return "", err
	}
	_, err = a.cfg.Sessions.End(func(s auth.Session) bool { return s.User == usr.ID.String() }, a.cfg.Now())
	return hash, err
}

// rehashPassword stores the user's current password with the current hash parameters.
func (a *Authenticator) rehashPassword(ctx context.Context, usr User, password string) error {
	hash, err := a.cfg.Passwords.Hash(ctx, password)
	if err != nil {
		return err
	}
	c := a.newCredentialChange(usr.Email, "password", usr)
	c.drop(usr.credentialsOfKind("password")...)
	c.add(Credential{Kind: "password", secret: hash})
	return a.commit(ctx, c)
}

var errSignedOut = &auth.Error{Code: auth.CodeSessionUnknown, Msg: "you were signed out on all devices: sign in again"}

// ChangePassword replaces the password of a session's user and signs them out on all nodes. It returns a new
// session with the same sign-in method, so that the user stays signed in on this node.
func (a *Authenticator) ChangePassword(ctx context.Context, client Client, s auth.Session, user crm.RecordID, password string) (SignInResult, error) {
	usr, err := a.requireUser(ctx, user)
	if err != nil {
		return SignInResult{}, err
	}
	if usr.generation.Sessions() != s.Generation {
		return SignInResult{User: usr}, errSignedOut
	}
	return a.replaceOwnPassword(ctx, client, usr, password, s.Method)
}

// replaceOwnPassword replaces the password and invitations of an authenticated user, and starts a session.
func (a *Authenticator) replaceOwnPassword(ctx context.Context, client Client, usr User, password, method string) (SignInResult, error) {
	c := a.newCredentialChange(usr.Email, "password", usr)
	c.drop(usr.credentialsOfKind("invitation")...)
	c.drop(usr.credentialsOfKind("password")...)
	hash, err := a.storePassword(ctx, c, usr, password)
	if err != nil {
		return SignInResult{User: usr}, err
	}
	// Reload the user to get the new generation for the session. If the new password is gone, a concurrent
	// reset has removed it, so no session may start.
	current, err := a.requireUser(ctx, usr.ID)
	if err == nil && !slices.ContainsFunc(current.Credentials, func(cred Credential) bool { return cred.secret == hash }) {
		err = errSignedOut
	}
	if err != nil {
		return SignInResult{User: usr}, err
	}
	return a.startSession(ctx, client, current, method, a.cfg.Now())
}

// InviteOptions are the options of [Authenticator.Invite].
type InviteOptions struct {
	Reset     bool // also delete all other credentials and sign the user out
	ViaBranch bool // the link leads to a branch; at a master, it must not be combined with Reset
}

// Invite returns a single-use secret with which a user can set a password at their own site or at a master. The
// secret expires after [InvitationTTL]. Invite revokes the previous invitation.
func (a *Authenticator) Invite(ctx context.Context, actor string, user crm.RecordID, o InviteOptions) (secret string, expiresAt time.Time, err error) {
	usr, err := a.requireUser(ctx, user)
	if err != nil {
		return "", expiresAt, err
	}
	secret = rand.Text()
	c := a.newCredentialChange(actor, "invitation", usr)
	expiresAt = c.now.Add(InvitationTTL).UTC().Truncate(time.Second)
	if o.ViaBranch {
		c.Intent = crm.IntentBranchInvitation
	}
	if o.Reset {
		c.reset(usr)
		if err := a.addSignOutOp(ctx, c); err != nil {
			return "", expiresAt, err
		}
	} else {
		c.drop(usr.credentialsOfKind("invitation")...)
	}
	c.add(Credential{Kind: "invitation", key: hashSecret(secret), ExpiresAt: expiresAt})
	return secret, expiresAt, a.commit(ctx, c)
}

// AcceptInvitation sets the invited user's password and signs them in. A user who has already enrolled an
// authenticator app must also provide a code.
func (a *Authenticator) AcceptInvitation(ctx context.Context, client Client, secret, password, code string) (result SignInResult, err error) {
	defer func() { a.countAttempt("invitation", err) }()
	if err := checkThrottle(&a.addressThrottle, Subnet(client.Address), a.cfg.Now()); err != nil {
		return result, err
	}
	usr, err := a.findInvited(ctx, secret)
	if err != nil {
		return result, err
	}
	if usr.ID.IsZero() {
		const message = "this invitation has expired or was already used, or it is for another site: " +
			"open the link at your own site, or ask an administrator for a new one"
		return result, &crm.Error{Code: crm.CodeUnauthorized, Item: "invitation", Message: message}
	}
	result.User = usr
	if err := auth.ValidateNewPassword(password, usr.Name, usr.Email); err != nil {
		return result, err
	}
	method := "invitation"
	if len(usr.credentialsOfKind("totp")) > 0 {
		method = "invitation+code"
		if err := a.checkSecondFactor(ctx, usr, code, time.Time{}); err != nil {
			return result, err
		}
	}
	result, err = a.replaceOwnPassword(ctx, client, usr, password, method)
	return result, a.explainBranchLimit(err, usr, "invitation", "this branch cannot accept your invitation, but it is still valid: open the link")
}

// invitationSyncTimeout limits how long a branch waits for an invitation that it has not received.
const invitationSyncTimeout = 10 * time.Second

// findInvited returns the user of an invitation, or the zero User. A link can reach a branch before its record does.
func (a *Authenticator) findInvited(ctx context.Context, secret string) (User, error) {
	usr, _, err := a.findByCredential(ctx, "invitation", hashSecret(secret))
	if err != nil || !usr.ID.IsZero() || a.cfg.Branch == "" {
		return usr, err
	}
	syncCtx, cancel := context.WithTimeout(ctx, invitationSyncTimeout)
	defer cancel()
	_, syncErr := a.cfg.Node.Read(syncCtx, crm.Consistency{Level: crm.Leader}, func(*store.Reader) error { return nil })
	usr, _, err = a.findByCredential(ctx, "invitation", hashSecret(secret))
	if err == nil && usr.ID.IsZero() && syncErr != nil {
		const message = "this branch does not have the invitation, and cannot ask head office for it: " +
			"try again when the branch is online, or ask your site manager for a new link"
		err = &crm.Error{Code: crm.CodeUnauthorized, Item: "invitation", Message: message}
	}
	return usr, err
}

// findByCredential returns the credential with that kind and key, and its user with all of the user's
// credentials loaded.
func (a *Authenticator) findByCredential(ctx context.Context, kind, key string) (usr User, found Credential, err error) {
	err = a.read(ctx, func(rd *store.Reader) error {
		entity := rd.Schema().EntityByID(crm.EntityCredential)
		for r, err := range rd.Having(entity, entity.FieldByID(crm.CredentialKey), crm.TextValue(key)) {
			if err != nil {
				return err
			}
			c := credentialOf(rd, r)
			if c.Kind != kind || c.key != key || !c.ExpiresAt.IsZero() && !a.cfg.Now().Before(c.ExpiresAt) {
				continue
			}
			user, err := crm.ParseRecordID(r.Value(crm.CredentialUser).Str())
			if err != nil {
				continue // malformed record from a faulty or malicious node
			}
			if usr, err = activeUser(rd, user); err != nil || usr.ID.IsZero() {
				return err
			}
			if c.generation != usr.generation.Credentials {
				usr = User{}
				continue
			}
			found = c
			usr.Credentials, err = credentialsOf(rd, usr, a.cfg.Now())
			return err
		}
		return nil
	})
	return usr, found, err
}

// hashSecret returns the stored form of a random secret. A fast hash is enough, because such a secret
// cannot be guessed.
func hashSecret(secret string) string {
	sum := sha256.Sum256([]byte("tradepost credential v1" + strings.ToUpper(strings.NewReplacer("-", "", " ", "").Replace(secret))))
	return hex.EncodeToString(sum[:])
}

// checkSecondFactor verifies a TOTP code or consumes a recovery code.
func (a *Authenticator) checkSecondFactor(ctx context.Context, usr User, code string, deviceTime time.Time) error {
	if code == "" {
		return &crm.Error{Code: CodeSecondFactor, Item: "code", Message: "enter the six-digit code from your authenticator app, or a recovery code"}
	}
	refusal := error(errBadCredentials)
	for _, c := range usr.credentialsOfKind("totp") {
		if key, err := a.totpKey(c); err != nil {
			refusal = err // a recovery code still works
		} else if step := a.checkTOTP(key, code, deviceTime); step > 0 && a.useTOTPStep(c.original, step) {
			return nil
		}
	}
	proof := hashSecret(code)
	for _, c := range usr.credentialsOfKind("recovery") {
		if c.key == crm.RecoveryCodeKey(proof) && a.advanceCounter(c.original, 1) {
			consume := a.newCredentialChange(usr.Email, "recovery", usr)
			consume.Intent = crm.IntentRecoveryPrefix + proof
			consume.drop(c)
			err := a.commit(ctx, consume)
			if err != nil {
				a.resetCounter(c.original) // nobody has signed in with the code
			}
			return err
		}
	}
	return refusal
}

// BeginTOTP starts TOTP enrollment. It returns the key for the authenticator app and the secret to pass to
// AddTOTP.
func (a *Authenticator) BeginTOTP() (totp auth.TOTP, secret string, err error) {
	totp = auth.NewTOTP()
	secret, err = a.flows.begin(totp, a.cfg.Now())
	return totp, secret, err
}

// AddTOTP completes TOTP enrollment by verifying a first code. From then on, signing in with a password
// also requires a code. It returns new recovery codes, for use if the authenticator app is lost.
func (a *Authenticator) AddTOTP(ctx context.Context, user crm.RecordID, secret, code, name string) (recoveryCodes []string, err error) {
	totp, err := peekFlow[auth.TOTP](&a.flows, secret, a.cfg.Now())
	if err != nil {
		return nil, err
	}
	step := a.checkTOTP(totp, code, time.Time{})
	if step == 0 {
		const message = "incorrect code: enter the current code from your authenticator app, " +
			"and check that the clocks of the device and the server are correct"
		return nil, &crm.Error{Code: crm.CodeInvalid, Item: "code", Message: message}
	}
	usr, err := a.requireUser(ctx, user)
	if err != nil {
		return nil, err
	}
	c := a.newCredentialChange(usr.Email, "totp", usr)
	c.drop(usr.credentialsOfKind("totp")...)
	c.drop(usr.credentialsOfKind("recovery")...)
	id := c.add(Credential{Kind: "totp", Name: name, encryptedSecret: crm.TextValue(string(totp))})
	for range recoveryCodeCount {
		text := rand.Text()[:20] // 100 bits
		c.add(Credential{Kind: "recovery", key: crm.RecoveryCodeKey(hashSecret(text))})
		recoveryCodes = append(recoveryCodes, strings.Join([]string{text[:5], text[5:10], text[10:15], text[15:]}, "-"))
	}
	if err := a.commit(ctx, c); err != nil {
		return nil, err
	}
	a.flows.end(secret)
	a.useTOTPStep(id, step)
	return recoveryCodes, nil
}

// Credentials returns a user's credentials.
func (a *Authenticator) Credentials(ctx context.Context, user crm.RecordID) ([]Credential, error) {
	usr, err := a.requireUser(ctx, user)
	return usr.Credentials, err
}

// DeleteCredential deletes one of a user's credentials. Deleting an authenticator app also deletes the
// recovery codes.
func (a *Authenticator) DeleteCredential(ctx context.Context, actor string, user, id crm.RecordID) error {
	usr, err := a.requireUser(ctx, user)
	if err != nil {
		return err
	}
	for _, cred := range usr.Credentials {
		if cred.ID != id {
			continue
		}
		c := a.newCredentialChange(actor, cred.Kind+".delete", usr)
		if c.drop(cred); cred.Kind == "totp" {
			c.drop(usr.credentialsOfKind("recovery")...)
		}
		return a.commit(ctx, c)
	}
	return &crm.Error{Code: crm.CodeNotFound, Item: id.String(), Message: "the user has no such credential"}
}
