package identity

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"net/netip"
	"strings"

	"github.com/go-webauthn/webauthn/protocol"
	"github.com/go-webauthn/webauthn/webauthn"

	"github.com/tradepost-crm/tradepost/crm"
)

// relyingParty returns the WebAuthn relying party. Its ID is the parent domain of all nodes, so that one
// passkey works on every node. The only allowed origin is that of the request.
func (a *Authenticator) relyingParty(client Client) (*webauthn.WebAuthn, error) {
	domain := cmp.Or(a.cfg.Domain, client.host())
	if host := client.host(); host != domain && !strings.HasSuffix(host, "."+domain) {
		message := "host " + host + " is not under the passkey domain " + domain +
			": use the node's correct host name, or ask an administrator to check the sign_in.domain setting"
		return nil, &crm.Error{Code: crm.CodeInvalid, Item: "sign_in.domain", Message: message}
	}
	if _, err := netip.ParseAddr(strings.Trim(domain, "[]")); err == nil {
		message := "browsers do not support passkeys for the IP address " + domain +
			": open the node by its host name, or as localhost on the same machine"
		return nil, &crm.Error{Code: crm.CodeInvalid, Item: "passkey", Message: message}
	}
	return webauthn.New(&webauthn.Config{
		RPID:                  domain,
		RPDisplayName:         "Tradepost",
		RPOrigins:             []string{client.Origin},
		AttestationPreference: protocol.PreferNoAttestation,
		AuthenticatorSelection: protocol.AuthenticatorSelection{
			ResidentKey:        protocol.ResidentKeyRequirementRequired,
			RequireResidentKey: protocol.ResidentKeyRequired(),
			UserVerification:   protocol.VerificationRequired,
		},
	})
}

// webauthnUser adapts a User to the webauthn.User interface.
type webauthnUser struct{ User }

func (u webauthnUser) WebAuthnID() []byte          { return u.ID[:] }
func (u webauthnUser) WebAuthnName() string        { return u.Email }
func (u webauthnUser) WebAuthnDisplayName() string { return cmp.Or(u.Name, u.Email) }

func (u webauthnUser) WebAuthnCredentials() (out []webauthn.Credential) {
	for _, c := range u.credentialsOfKind("passkey") {
		var key webauthn.Credential
		if json.Unmarshal([]byte(c.secret), &key) == nil {
			out = append(out, key)
		}
	}
	return out
}

// A challenge is a WebAuthn challenge that is waiting for the browser's response.
type challenge struct {
	webauthn.SessionData
	user crm.RecordID // the user registering a passkey; zero for a sign-in
}

// BeginPasskeySignIn starts a passkey sign-in. It returns the WebAuthn options for the browser and the
// secret to pass to SignIn.
func (a *Authenticator) BeginPasskeySignIn(client Client) (options *protocol.CredentialAssertion, secret string, err error) {
	if err := checkThrottle(&a.flowStartThrottle, Subnet(client.Address), a.cfg.Now()); err != nil {
		return nil, "", err
	}
	rp, err := a.relyingParty(client)
	if err != nil {
		return nil, "", err
	}
	ceremony, data, err := rp.BeginDiscoverableLogin(webauthn.WithUserVerification(protocol.VerificationRequired))
	if err != nil {
		return nil, "", err
	}
	secret, err = a.flows.begin(challenge{SessionData: *data}, a.cfg.Now())
	return ceremony, secret, err
}

// verifyPasskey verifies a passkey response and returns its user. A passkey is unlocked by biometrics or a
// PIN, so it counts as two factors.
func (a *Authenticator) verifyPasskey(ctx context.Context, client Client, login Login) (usr User, err error) {
	ceremony, err := takeFlow[challenge](&a.flows, login.FlowSecret, a.cfg.Now())
	if err != nil {
		return usr, err
	}
	rp, err := a.relyingParty(client)
	if err != nil {
		return usr, err
	}
	response, err := protocol.ParseCredentialRequestResponseBytes(login.Passkey)
	if err != nil || !ceremony.user.IsZero() {
		return usr, passkeyError(err)
	}
	_, key, err := rp.ValidatePasskeyLogin(func(_, handle []byte) (webauthn.User, error) {
		if len(handle) != len(usr.ID) {
			return nil, errors.New("invalid user handle")
		}
		usr, err = a.findUser(ctx, "", crm.RecordID(handle))
		return webauthnUser{usr}, err
	}, ceremony.SessionData, response)
	if err != nil || usr.ID.IsZero() {
		return usr, passkeyError(err)
	}
	for _, c := range usr.credentialsOfKind("passkey") {
		if c.key != passkeyID(key.ID) {
			continue
		}
		count := int64(key.Authenticator.SignCount)
		if key.Authenticator.CloneWarning || count > 0 && !a.advanceCounter(c.ID, count) {
			const message = "this passkey may have been cloned because its signature counter did not increase: " +
				"sign in with another method and create a new passkey"
			return usr, &crm.Error{Code: crm.CodeUnauthorized, Item: "passkey", Message: message}
		}
	}
	return usr, nil
}

func passkeyError(err error) error {
	const message = "the passkey is not registered or could not be verified: try again, or sign in with your password"
	return &crm.Error{Code: crm.CodeUnauthorized, Item: "passkey", Message: message, Err: err}
}

func passkeyID(id []byte) string { return base64.RawURLEncoding.EncodeToString(id) }

// BeginPasskeyRegistration starts a passkey registration. It returns the WebAuthn options for the browser
// and the secret to pass to AddPasskey.
func (a *Authenticator) BeginPasskeyRegistration(
	ctx context.Context, client Client, user crm.RecordID,
) (options *protocol.CredentialCreation, secret string, err error) {
	usr, err := a.requireUser(ctx, user)
	if err != nil {
		return nil, "", err
	}
	rp, err := a.relyingParty(client)
	if err != nil {
		return nil, "", err
	}
	existing := webauthn.Credentials(webauthnUser{usr}.WebAuthnCredentials())
	if len(existing) >= maxPasskeys {
		const message = "you have reached the maximum number of passkeys: remove one that you no longer use"
		return nil, "", &crm.Error{Code: crm.CodeTooLarge, Item: "passkey", Message: message}
	}
	ceremony, data, err := rp.BeginRegistration(webauthnUser{usr}, webauthn.WithExclusions(existing.CredentialDescriptors()))
	if err != nil {
		return nil, "", err
	}
	secret, err = a.flows.begin(challenge{*data, user}, a.cfg.Now())
	return ceremony, secret, err
}

// AddPasskey verifies and stores a passkey that the browser has created for the user.
func (a *Authenticator) AddPasskey(ctx context.Context, client Client, user crm.RecordID, secret string, responseJSON []byte, name string) error {
	ceremony, err := takeFlow[challenge](&a.flows, secret, a.cfg.Now())
	if err != nil {
		return err
	}
	usr, err := a.requireUser(ctx, user)
	if err != nil {
		return err
	}
	rp, err := a.relyingParty(client)
	if err != nil {
		return err
	}
	response, err := protocol.ParseCredentialCreationResponseBytes(responseJSON)
	if err != nil || ceremony.user != user {
		return passkeyError(err)
	}
	key, err := rp.CreateCredential(webauthnUser{usr}, ceremony.SessionData, response)
	if err != nil {
		return passkeyError(err)
	}
	key.Attestation = webauthn.CredentialAttestation{} // attestation is not checked, so do not store it
	text, err := json.Marshal(key)
	if err != nil {
		return err
	}
	c := a.newCredentialChange(usr.Email, "passkey", usr)
	c.add(Credential{Kind: "passkey", Name: name, key: passkeyID(key.ID), secret: string(text)})
	return a.commit(ctx, c)
}
