package identity

import (
	"bytes"
	"context"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/store"
)

// maySignIn reports whether the user with that ID may sign in at this node.
func (a *Authenticator) maySignIn(rd *store.Reader, user crm.RecordID) (bool, error) {
	if a.cfg.Branch == "" {
		return true, nil
	}
	r, err := rd.SharedRecord(rd.Schema().Entity("user").ID, user)
	if r == nil || err != nil {
		return false, err
	}
	return crm.MaySignIn(rd, r, a.cfg.Branch)
}

// checkSite returns errBadCredentials unless the user may sign in at this node.
func (a *Authenticator) checkSite(ctx context.Context, user crm.RecordID) error {
	return a.read(ctx, func(rd *store.Reader) error {
		ok, err := a.maySignIn(rd, user)
		if !ok && err == nil {
			return errBadCredentials
		}
		return err
	})
}

// explainBranchLimit rewrites the error that a branch returns when it may not change the user's credentials. The
// new message is advice, followed by the sites where the change is possible. Other errors are returned
// unchanged.
func (a *Authenticator) explainBranchLimit(err error, usr User, item, advice string) error {
	if a.cfg.Branch == "" || crm.CodeOf(err) != crm.CodeForbidden {
		return err
	}
	if usr.site != "" && crm.FoldCase(usr.site) != crm.FoldCase(a.cfg.Branch) {
		advice += " at your own site or"
	}
	return &crm.Error{Code: crm.CodeForbidden, Item: item, Message: advice + " at head office"}
}

// withoutDuplicates returns one record per credential, oldest first. A node can hold both the original record
// and copies of it. The original is preferred, because copies cannot be deleted.
func withoutDuplicates(list []Credential) []Credential {
	slices.SortStableFunc(list, func(a, b Credential) int {
		switch {
		case a.original != b.original:
			return bytes.Compare(a.original[:], b.original[:])
		case a.ID == a.original:
			return -1
		case b.ID == b.original:
			return 1
		}
		return 0
	})
	return slices.CompactFunc(list, func(a, b Credential) bool { return a.original == b.original })
}

// totpKey decrypts the key of an authenticator app.
func (a *Authenticator) totpKey(c Credential) (auth.TOTP, error) {
	key, err := a.cfg.Keys.Ring().Decrypt(crm.EntityCredential, crm.CredentialEncryptedSecret, c.encryptedSecret)
	if crm.CodeOf(err) == fieldcrypt.CodeNoKeys {
		const message = "this node cannot check authenticator app codes until a site manager unlocks it or it reconnects: " +
			"use a passkey, sign in at another node, or enter a recovery code"
		return "", &crm.Error{Code: fieldcrypt.CodeNoKeys, Item: "code", Message: message}
	}
	return auth.TOTP(key), err
}
