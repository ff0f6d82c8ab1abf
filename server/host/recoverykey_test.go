package host

import (
	"encoding/json"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/backup"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/host/transfer"
	"github.com/tradepost-crm/tradepost/server/recovery"
)

func TestRecoveryKey_RestoresAnOrganizationAtAnotherHost(t *testing.T) {
	slow(t)
	t.Parallel()
	ctx, lost := t.Context(), newHost(t, func(s *config.Settings) { s.Backup.Target = t.TempDir() })
	created := must(lost.Create(ctx, api.NewOrg{Name: "acme", Admin: "ana@example.com"}))
	c := lost.client("acme")
	contact := must(c.Records().Create(ctx, "contact", api.Fields{"last_name": "Silva", "national_id": "A-1"}, 0)).Item.ID
	cookies := ""
	keepCookies := func(resp *http.Response) {
		for _, cookie := range resp.Cookies() {
			cookies += cookie.Name + "=" + cookie.Value + "; "
		}
	}
	keepCookies(accept(c.BaseURL, created.Link))
	post := func(path, body string, want int) []byte {
		t.Helper()
		resp, text := send("POST", c.BaseURL+"/api/v1/"+path, body, "Cookie", cookies)
		if resp.StatusCode != want {
			t.Fatalf("%s: got %s %s, want %d", path, resp.Status, text, want)
		}
		keepCookies(resp)
		return []byte(text)
	}
	var enrollment api.TOTPEnrollment
	check(t, json.Unmarshal(post("credentials/begin", `{"kind":"totp"}`, http.StatusOK), &enrollment))
	totp := auth.TOTP(enrollment.Secret)
	post("credentials", fmt.Sprintf(`{"kind":"totp","code":%q}`, totp.Code(time.Now())), http.StatusCreated)
	o := must(lost.host.find("acme"))
	must(c.Backups().Run(ctx))
	target := must(backup.Open(must(nodeSettings(o)).Backup, nil))
	lost.stop()

	h, s := newHost(t), newSettings(t)
	h.skew.Store(int64(time.Minute)) // for a new authenticator code
	env := config.Env{Now: h.now}
	u := must(recovery.Unpack(ctx, target, must(must(target.Inventory(ctx)).Find("")), []byte(created.RecoveryKey), t.TempDir(), env))
	check(t, u.InstallIdentity(s.Dir))
	must(u.Restore(ctx, s, env))
	must(transfer.In(ctx, h.Client, "acme", s.Dir))
	c, cookies = h.client("acme"), ""
	if got := must(c.Records().Reveal(ctx, "contact", contact, "national_id", "test")); got != "A-1" {
		t.Errorf("revealed %q, want A-1", got)
	}
	const login = `{"email":"ana@example.com","password":%q,"code":%q}`
	post("session", fmt.Sprintf(login, password, ""), http.StatusUnauthorized)
	post("session", fmt.Sprintf(login, password, totp.Code(h.now())), http.StatusCreated)
}
