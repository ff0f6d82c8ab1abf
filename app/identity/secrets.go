package identity

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/store"
)

// Limits of credentials.
const (
	InvitationFor = 3 * 24 * time.Hour
	recoveryCodes = 10
	maxOfKind     = 20
)

// SetPassword gives a user a new password in place of the one that he has, and signs him out
// everywhere. The error has [auth.CodePasswordWeak] if it is easy to guess.
func (g *Gate) SetPassword(ctx context.Context, actor string, user crm.RecordID, password string) error {
	who, err := g.user(ctx, user)
	if err != nil {
		return err
	}
	return g.storePassword(ctx, actor, &who, password, true)
}

// user returns a user who works here.
func (g *Gate) user(ctx context.Context, id crm.RecordID) (Person, error) {
	who, err := g.find(ctx, "", id)
	if err == nil && who.ID.IsZero() {
		err = &crm.Error{Code: crm.CodeNotFound, Item: id.String(), Message: "nobody who works here has this id"}
	}
	return who, err
}

// storePassword replaces the password's record. If it is new, all sessions and invitations of
// before are void.
func (g *Gate) storePassword(ctx context.Context, actor string, who *Person, password string, isNew bool) error {
	c := g.change(actor, "password", who.ID)
	if isNew {
		if err := auth.CheckPassword(password, who.Name, who.Email); err != nil {
			return err
		}
		c.drop(who.of("invitation")...)
		if err := g.signOut(ctx, c); err != nil {
			return err
		}
		who.SignedOut = time.UnixMilli(c.now.UnixMilli()).UTC()
	}
	hash, err := g.passwords.Hash(ctx, password)
	if err != nil {
		return err
	}
	c.drop(who.of("password")...)
	c.add(Credential{Kind: "password", secret: hash})
	if err := g.commit(ctx, c); err != nil || !isNew {
		return err
	}
	_, err = g.cfg.Sessions.End(func(s auth.Session) bool { return s.User == who.ID.String() }, g.cfg.Now())
	return err
}

// ChangePassword is SetPassword by the user himself, who stays signed in here, as he was in the session.
func (g *Gate) ChangePassword(ctx context.Context, v Visitor, s auth.Session, user crm.RecordID, password string) (Entered, error) {
	who, err := g.user(ctx, user)
	if err != nil {
		return Entered{}, err
	}
	if err := g.storePassword(ctx, who.Email, &who, password, true); err != nil {
		return Entered{Person: who}, err
	}
	return g.admit(v, who, s.Way, g.cfg.Now())
}

// Invite returns a secret with which a user can set a password once, within [InvitationFor], at any
// node. The one before is void, and so is all else that proves who he is if afresh is set, because
// he has lost it.
func (g *Gate) Invite(ctx context.Context, actor string, user crm.RecordID, afresh bool) (secret string, until time.Time, err error) {
	who, err := g.user(ctx, user)
	if err != nil {
		return "", until, err
	}
	secret = rand.Text()
	c := g.change(actor, "invitation", user)
	until = c.now.Add(InvitationFor).UTC().Truncate(time.Second)
	if afresh {
		c.drop(who.Credentials...)
		if err := g.signOut(ctx, c); err != nil {
			return "", until, err
		}
	} else {
		c.drop(who.of("invitation")...)
	}
	c.add(Credential{Kind: "invitation", key: hashSecret(secret), Until: until})
	return secret, until, g.commit(ctx, c)
}

// Accept sets the password of who was invited and lets him in. Who has a telephone, because it is
// not his first password, needs its code too.
func (g *Gate) Accept(ctx context.Context, v Visitor, secret, password, code string) (e Entered, err error) {
	defer func() { g.count("invitation", err) }()
	if err := throttled(&g.addresses, Block(v.Address), g.cfg.Now()); err != nil {
		return e, err
	}
	who, _, err := g.owner(ctx, "invitation", hashSecret(secret))
	if err != nil {
		return e, err
	}
	if who.ID.IsZero() {
		return e, &crm.Error{Code: crm.CodeUnauthorized, Item: "invitation", Message: "this invitation was used, or is too old: ask an administrator for a new one"}
	}
	e.Person = who
	if err := auth.CheckPassword(password, who.Name, who.Email); err != nil {
		return e, err
	}
	way := "invitation"
	if len(who.of("totp")) > 0 {
		way = "invitation+code"
		if err := g.checkCode(ctx, who, code); err != nil {
			return e, err
		}
	}
	if err := g.storePassword(ctx, who.Email, &who, password, true); err != nil {
		return e, err
	}
	return g.admit(v, who, way, g.cfg.Now())
}

// owner returns whose credential has the key, with all his credentials.
func (g *Gate) owner(ctx context.Context, kind, key string) (who Person, found Credential, err error) {
	err = g.read(ctx, func(rd *store.Reader) error {
		e := rd.Schema().EntityByID(crm.EntityCredential)
		for r, err := range rd.Having(e, e.FieldByID(crm.CredentialKey), crm.TextValue(key)) {
			if err != nil {
				return err
			}
			c := credentialOf(rd, r)
			if c.Kind != kind || c.key != key || !c.Until.IsZero() && !g.cfg.Now().Before(c.Until) {
				continue
			}
			user, err := crm.ParseRecordID(r.Value(crm.CredentialUser).Str())
			if err != nil {
				continue // a node that lies
			}
			if who, err = personOf(rd, user); err != nil || who.ID.IsZero() {
				return err
			}
			found = c
			who.Credentials, err = credentialsOf(rd, crm.CredentialUser, user.String(), g.cfg.Now())
			return err
		}
		return nil
	})
	return who, found, err
}

// hashSecret is what is kept of a secret of 128 random bits, which nobody can guess.
func hashSecret(secret string) string {
	sum := sha256.Sum256([]byte("tradepost credential v1" + strings.ToUpper(strings.NewReplacer("-", "", " ", "").Replace(secret))))
	return hex.EncodeToString(sum[:])
}

// checkCode checks a code of the telephone, or takes one of the recovery codes.
func (g *Gate) checkCode(ctx context.Context, who Person, code string) error {
	if code == "" {
		return &crm.Error{Code: CodeSecondFactor, Item: "code", Message: "enter the six digits that your telephone shows, or a recovery code"}
	}
	for _, c := range who.of("totp") {
		if step := auth.TOTP(c.secret).Check(code, g.cfg.Now()); step > 0 && g.once(c.ID, step) {
			return nil
		}
	}
	for _, c := range who.of("recovery") {
		if c.key == hashSecret(code) && g.once(c.ID, 1) {
			used := g.change(who.Email, "recovery", who.ID)
			used.drop(c)
			return g.commit(ctx, used)
		}
	}
	return errWrong
}

// BeginTOTP returns a secret for a telephone, and what AddTOTP is to be given.
func (g *Gate) BeginTOTP() (totp auth.TOTP, secret string, err error) {
	totp = auth.NewTOTP()
	secret, err = g.begun.begin(totp, g.cfg.Now())
	return totp, secret, err
}

// AddTOTP has the user's password ask for a code of his telephone from now on, which he proves to
// have with the first one. It returns new recovery codes, for the day on which the telephone is
// lost.
func (g *Gate) AddTOTP(ctx context.Context, user crm.RecordID, secret, code, name string) (recovery []string, err error) {
	totp, err := look[auth.TOTP](&g.begun, secret, g.cfg.Now())
	if err != nil {
		return nil, err
	}
	step := totp.Check(code, g.cfg.Now())
	if step == 0 {
		return nil, &crm.Error{Code: crm.CodeInvalid, Item: "code", Message: "the code is not the one that this telephone should show now: type the newest one, and look whether the clock there is right"}
	}
	who, err := g.user(ctx, user)
	if err != nil {
		return nil, err
	}
	c := g.change(who.Email, "totp", user)
	c.drop(who.of("totp")...)
	c.drop(who.of("recovery")...)
	id := c.add(Credential{Kind: "totp", Name: name, secret: string(totp)})
	for range recoveryCodes {
		text := rand.Text()[:20] // 100 bits
		c.add(Credential{Kind: "recovery", key: hashSecret(text)})
		recovery = append(recovery, strings.Join([]string{text[:5], text[5:10], text[10:15], text[15:]}, "-"))
	}
	if err := g.commit(ctx, c); err != nil {
		return nil, err
	}
	g.begun.end(secret)
	g.once(id, step)
	return recovery, nil
}

// Credentials returns how a user proves who he is.
func (g *Gate) Credentials(ctx context.Context, user crm.RecordID) ([]Credential, error) {
	who, err := g.user(ctx, user)
	return who.Credentials, err
}

// Drop takes a credential away from a user, and with a telephone its recovery codes.
func (g *Gate) Drop(ctx context.Context, actor string, user, id crm.RecordID) error {
	who, err := g.user(ctx, user)
	if err != nil {
		return err
	}
	for _, x := range who.Credentials {
		if x.ID != id {
			continue
		}
		c := g.change(actor, x.Kind+".delete", user)
		if c.drop(x); x.Kind == "totp" {
			c.drop(who.of("recovery")...)
		}
		return g.commit(ctx, c)
	}
	return &crm.Error{Code: crm.CodeNotFound, Item: id.String(), Message: "this is none of the user's credentials"}
}
