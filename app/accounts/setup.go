package accounts

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/identity"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/store"
)

// setupTTL is the lifetime of a setup link.
const setupTTL = 24 * time.Hour

// firstAdminID is fixed, so that two masters cannot both create a first admin.
var firstAdminID = crm.RecordID{}.Derive("first admin")

var (
	operator = app.Caller{Actor: "admin", Channel: app.System}

	errSetupDone = &crm.Error{Code: crm.CodeUnauthorized, Item: "setup",
		Message: "this setup link is no longer valid, because the first user already exists: sign in instead"}
	errSetupLink = &crm.Error{Code: crm.CodeUnauthorized, Item: "setup",
		Message: "this setup link is incomplete or has expired: for a new link, restart the server or ask your hosting provider"}
)

// A Setup creates the first admin of a cluster that has no users. Set the exported fields before use. It is safe for
// concurrent use.
type Setup struct {
	App           *app.App
	Authenticator *identity.Authenticator
	Site          string // the node's site, which becomes the admin's

	link atomic.Pointer[SetupLink]
}

// Needed reports whether the cluster is waiting for its first admin. Errors come from the read.
func (s *Setup) Needed(ctx context.Context, consistency crm.Consistency) (needed bool, err error) {
	_, err = s.App.Read(ctx, operator, consistency, func(rd *store.Reader) (err error) {
		needed, err = needsSetup(rd)
		return err
	})
	return needed, err
}

func needsSetup(rd *store.Reader) (bool, error) {
	if n, err := rd.Count(catalog.User); n > 0 || err != nil {
		return false, err
	}
	deleted, err := rd.Record(catalog.User, firstAdminID)
	return deleted == nil && err == nil, err
}

// A SetupLink verifies the secret of a setup link. The zero value accepts none.
type SetupLink struct {
	Hash      string    `json:"hash"` // hex SHA-256 of the secret
	ExpiresAt time.Time `json:"expires_at"`
}

func hashOf(secret string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(secret))) }

// NewLink returns the path of a setup link, and revokes the previous one. It works at this node for 24 hours, while
// setup is needed. A restart revokes it too, unless the caller keeps link for [Setup.Restore].
func (s *Setup) NewLink() (path string, link SetupLink) {
	secret := rand.Text()
	link = SetupLink{hashOf(secret), s.App.Now().Add(setupTTL).UTC()}
	s.Restore(link)
	return "/signin#setup=" + secret, link
}

// Link returns the valid link, or the zero value.
func (s *Setup) Link() SetupLink { return *cmp.Or(s.link.Load(), &SetupLink{}) }

// Restore makes link the only valid one.
func (s *Setup) Restore(link SetupLink) { s.link.Store(&link) }

func (s *Setup) accepts(secret string) bool {
	link := s.link.Load()
	return link != nil && s.App.Now().Before(link.ExpiresAt) && hashOf(secret) == link.Hash
}

// Complete creates the first admin with a password. The error has crm.CodeUnauthorized if the link is not valid.
// Invalid input changes nothing, and the link stays valid.
func (s *Setup) Complete(ctx context.Context, in api.SetupRequest) error {
	switch needed, err := s.Needed(ctx, app.Local); {
	case err != nil:
		return err
	case !needed:
		return errSetupDone
	case !s.accepts(in.Secret):
		return errSetupLink
	}
	if err := auth.ValidateNewPassword(in.Password, in.Name, in.Email); err != nil {
		return err
	}
	ctx = context.WithoutCancel(ctx) // a closed connection must not leave an admin without a password
	if err := s.addAdmin(ctx, in); err != nil {
		return err
	}
	if err := s.Authenticator.SetPassword(ctx, operator.Actor, firstAdminID, in.Password); err != nil {
		return &crm.Error{Code: crm.CodeUnavailable, Item: "password", Err: err,
			Message: "the admin was created, but the password was not saved: run `tradepost user invite " + in.Email + "`"}
	}
	return nil
}

func (s *Setup) addAdmin(ctx context.Context, in api.SetupRequest) error {
	_, err := s.App.Write(ctx, operator, crm.Consistency{Level: crm.Leader}, func(rd *store.Reader, req *crm.Request) error {
		if needed, err := needsSetup(rd); err != nil {
			return err
		} else if !needed {
			return errSetupDone
		}
		fields := api.Fields{field.Email: in.Email, field.Name: in.Name, field.Site: s.Site, field.Roles: []string{"admin"}}
		cells, err := app.ParseFields(rd.Schema().EntityByID(catalog.User), fields)
		req.Intent = "user.create"
		req.Ops = []crm.Op{{Kind: crm.OpCreate, Entity: catalog.User, Record: firstAdminID, Cells: cells}}
		return err
	})
	if crm.CodeOf(err) == crm.CodeExists {
		return errSetupDone
	}
	return err
}
