package server

import (
	"encoding/hex"
	"errors"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

// TestRevocation: what head office takes away is gone at a branch in session within seconds. It
// prints how long that took since the masters had decided it.
func TestRevocation(t *testing.T) { inVirtualTime(t, testRevocation) }

func testRevocation(t *testing.T) {
	master, replica := newPair(t)
	ctx := t.Context()
	user, err := master.api.Create(ctx, "user", api.Fields{"name": "Ana", "email": "ana@example.com", "roles": []string{"manager"}, "site": "lisbon"}, 0)
	must(t, err)
	given := func() (token api.UserToken) {
		eventually(t, func() (err error) { token, err = replica.api.GiveToken(ctx, "user", user.Item.ID); return err })
		return token
	}().Token
	bearer, err := auth.NewBearer(master.env.WithDefaults().Rand)
	must(t, err)
	hash := auth.HashBearer(bearer)
	now := time.Now().UTC()
	erp, err := master.api.Create(ctx, "connector", api.Fields{"name": "erp", "roles": []string{"manager"}, "token_hash": hex.EncodeToString(hash[:]), "started": now, "until": now.AddDate(0, 0, 90)}, 0)
	must(t, err)

	for name, c := range map[string]struct {
		token, entity string
		record        api.Item
	}{"user": {given, "user", *user.Item}, "connector": {bearer, "connector", *erp.Item}} {
		cl := &client.Client{BaseURL: replica.api.BaseURL, Token: c.token}
		see := func() error { _, _, err := cl.Page(ctx, "account", client.Query{}); return err }
		eventually(t, see)
		_, err := master.api.Patch(ctx, c.entity, c.record.ID, "", api.Fields{"active": false}, 0)
		must(t, err)
		start := time.Now()
		eventually(t, func() error {
			if see() == nil {
				return errors.New("still served")
			}
			return nil
		})
		took := time.Since(start)
		t.Logf("a %s that was ended at head office is out at the branch after %s: %s", name, took.Round(time.Millisecond), crm.CodeOf(see()))
		if took > 5*time.Second {
			t.Errorf("%s: it took %s", name, took)
		}
	}
}
