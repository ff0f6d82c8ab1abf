package server_test

import (
	"encoding/hex"
	"errors"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// Access that is revoked on the master ends on a connected replica within seconds. The test logs the delay
// since the commit.
func TestRevocation(t *testing.T) { servertest.InVirtualTime(t, testRevocation) }

func testRevocation(t *testing.T) {
	master, replica := newPair(t)
	ctx := t.Context()
	user, err := master.Client.Records().Create(ctx, "user", api.Fields{
		"name": "Ana", "email": "ana@example.com", "roles": []string{"manager"}, "site": "lisbon",
	}, 0)
	must(t, err)
	userToken := func() (token api.UserToken) {
		servertest.Eventually(t, func() (err error) {
			token, err = replica.Client.Users().CreateToken(ctx, "user", user.Item.ID)
			return err
		})
		return token
	}().Token
	bearer, err := auth.NewBearer(master.Env.WithDefaults().Rand)
	must(t, err)
	hash := auth.HashBearer(bearer)
	now := time.Now().UTC()
	erp, err := master.Client.Records().Create(ctx, "service_account", api.Fields{
		"name":       "erp",
		"roles":      []string{"manager"},
		"token_hash": hex.EncodeToString(hash[:]),
		"started":    now,
		"until":      now.AddDate(0, 0, 90),
	}, 0)
	must(t, err)

	for name, c := range map[string]struct {
		token, entity string
		record        api.Record
	}{"user": {userToken, "user", *user.Item}, "service_account": {bearer, "service_account", *erp.Item}} {
		cl := &client.Client{BaseURL: replica.Client.BaseURL, Token: c.token}
		listAccounts := func() error { _, _, err := cl.Records().Page(ctx, "account", client.Query{}); return err }
		servertest.Eventually(t, listAccounts)
		_, err := master.Client.Records().Patch(ctx, c.entity, c.record.ID, "", api.Fields{"active": false}, 0)
		must(t, err)
		start := time.Now()
		servertest.Eventually(t, func() error {
			if listAccounts() == nil {
				return errors.New("the replica still accepts the revoked token")
			}
			return nil
		})
		elapsed := time.Since(start)
		t.Logf("a %s deactivated on the master was rejected by the replica after %s: %s", name, elapsed.Round(time.Millisecond), crm.CodeOf(listAccounts()))
		if elapsed > 5*time.Second {
			t.Errorf("%s: revocation took %s, want at most 5s", name, elapsed)
		}
	}
}
