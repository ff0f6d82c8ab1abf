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

// relyingParty is what passkeys are made for: the parent domain of all nodes, so that one passkey
// opens each of them. Their pages are at the address by which this one was asked.
func (g *Gate) relyingParty(v Visitor) (*webauthn.WebAuthn, error) {
	domain := cmp.Or(g.cfg.Domain, v.host())
	if host := v.host(); host != domain && !strings.HasSuffix(host, "."+domain) {
		return nil, &crm.Error{Code: crm.CodeInvalid, Item: "sign_in.domain", Message: "this node is asked as " + host + ", which is not under " + domain + ", for which passkeys are made: use its right name, or ask an administrator to look at the setting sign_in.domain"}
	}
	if _, err := netip.ParseAddr(strings.Trim(domain, "[]")); err == nil {
		return nil, &crm.Error{Code: crm.CodeInvalid, Item: "passkey", Message: "browsers know no passkeys of " + domain + ", which is a number: open the node by its name, on its own machine as localhost"}
	}
	return webauthn.New(&webauthn.Config{RPID: domain, RPDisplayName: "Tradepost", RPOrigins: []string{v.Origin},
		AttestationPreference: protocol.PreferNoAttestation,
		AuthenticatorSelection: protocol.AuthenticatorSelection{ResidentKey: protocol.ResidentKeyRequirementRequired, RequireResidentKey: protocol.ResidentKeyRequired(),
			UserVerification: protocol.VerificationRequired}})
}

// owner is a Person as package webauthn sees him.
type owner struct{ Person }

func (o owner) WebAuthnID() []byte          { return o.ID[:] }
func (o owner) WebAuthnName() string        { return o.Email }
func (o owner) WebAuthnDisplayName() string { return cmp.Or(o.Name, o.Email) }

func (o owner) WebAuthnCredentials() (out []webauthn.Credential) {
	for _, c := range o.of("passkey") {
		var key webauthn.Credential
		if json.Unmarshal([]byte(c.secret), &key) == nil {
			out = append(out, key)
		}
	}
	return out
}

// A challenge is a passkey's question that waits for its answer.
type challenge struct {
	webauthn.SessionData
	by crm.RecordID // who makes a new passkey; zero: somebody signs in
}

// BeginPasskey returns what the browser is to ask a passkey, as JSON, and what Enter is to be given.
func (g *Gate) BeginPasskey(v Visitor) (options *protocol.CredentialAssertion, secret string, err error) {
	if err := throttled(&g.begins, Block(v.Address), g.cfg.Now()); err != nil {
		return nil, "", err
	}
	rp, err := g.relyingParty(v)
	if err != nil {
		return nil, "", err
	}
	asked, data, err := rp.BeginDiscoverableLogin(webauthn.WithUserVerification(protocol.VerificationRequired))
	if err != nil {
		return nil, "", err
	}
	secret, err = g.begun.begin(challenge{SessionData: *data}, g.cfg.Now())
	return asked, secret, err
}

// provePasskey returns whose passkey has answered. It was unlocked by a finger, a face or a
// number, so it counts as two factors.
func (g *Gate) provePasskey(ctx context.Context, v Visitor, p Proof) (who Person, err error) {
	asked, err := finish[challenge](&g.begun, p.Begun, g.cfg.Now())
	if err != nil {
		return who, err
	}
	rp, err := g.relyingParty(v)
	if err != nil {
		return who, err
	}
	answer, err := protocol.ParseCredentialRequestResponseBytes(p.Passkey)
	if err != nil || !asked.by.IsZero() {
		return who, refusedPasskey(err)
	}
	_, key, err := rp.ValidatePasskeyLogin(func(_, handle []byte) (webauthn.User, error) {
		if len(handle) != len(who.ID) {
			return nil, errors.New("no user's handle")
		}
		who, err = g.find(ctx, "", crm.RecordID(handle))
		return owner{who}, err
	}, asked.SessionData, answer)
	if err != nil || who.ID.IsZero() {
		return who, refusedPasskey(err)
	}
	for _, c := range who.of("passkey") {
		if c.key != passkeyID(key.ID) {
			continue
		}
		count := int64(key.Authenticator.SignCount)
		if key.Authenticator.CloneWarning || count > 0 && !g.once(c.ID, count) {
			return who, &crm.Error{Code: crm.CodeUnauthorized, Item: "passkey", Message: "somebody may have a copy of this passkey, because it counts less uses than before: sign in another way and make a new one"}
		}
	}
	return who, nil
}

func refusedPasskey(err error) error {
	return &crm.Error{Code: crm.CodeUnauthorized, Item: "passkey", Message: "this passkey is not known here, or its answer is not to this question: try again, or sign in with your password", Err: err}
}

func passkeyID(id []byte) string { return base64.RawURLEncoding.EncodeToString(id) }

// BeginNewPasskey returns what the browser is to make a passkey of, as JSON, and what AddPasskey is
// to be given.
func (g *Gate) BeginNewPasskey(ctx context.Context, v Visitor, user crm.RecordID) (options *protocol.CredentialCreation, secret string, err error) {
	who, err := g.user(ctx, user)
	if err != nil {
		return nil, "", err
	}
	rp, err := g.relyingParty(v)
	if err != nil {
		return nil, "", err
	}
	known := webauthn.Credentials(owner{who}.WebAuthnCredentials())
	if len(known) >= maxOfKind {
		return nil, "", &crm.Error{Code: crm.CodeTooLarge, Item: "passkey", Message: "you have many passkeys: remove one that you do not use any more"}
	}
	asked, data, err := rp.BeginRegistration(owner{who}, webauthn.WithExclusions(known.CredentialDescriptors()))
	if err != nil {
		return nil, "", err
	}
	secret, err = g.begun.begin(challenge{*data, user}, g.cfg.Now())
	return asked, secret, err
}

// AddPasskey keeps a passkey that the browser has made for the user.
func (g *Gate) AddPasskey(ctx context.Context, v Visitor, user crm.RecordID, secret string, made []byte, name string) error {
	asked, err := finish[challenge](&g.begun, secret, g.cfg.Now())
	if err != nil {
		return err
	}
	who, err := g.user(ctx, user)
	if err != nil {
		return err
	}
	rp, err := g.relyingParty(v)
	if err != nil {
		return err
	}
	answer, err := protocol.ParseCredentialCreationResponseBytes(made)
	if err != nil || asked.by != user {
		return refusedPasskey(err)
	}
	key, err := rp.CreateCredential(owner{who}, asked.SessionData, answer)
	if err != nil {
		return refusedPasskey(err)
	}
	key.Attestation = webauthn.CredentialAttestation{} // which maker's it is nobody asks
	text, err := json.Marshal(key)
	if err != nil {
		return err
	}
	c := g.change(who.Email, "passkey", user)
	c.add(Credential{Kind: "passkey", Name: name, key: passkeyID(key.ID), secret: string(text)})
	return g.commit(ctx, c)
}
