package server_test

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/backupset"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/backup"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/recovery"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// replaceRecoveryKey returns a new recovery key, and the backup that the master makes for it on its own.
func replaceRecoveryKey(t *testing.T, hq *servertest.Node) (key api.ClusterRecoveryKey, m backupset.Manifest) {
	t.Helper()
	key, err := hq.Client.Keys().ReplaceRecoveryKey(t.Context())
	must(t, err)
	servertest.Eventually(t, func() error {
		schedule, err := hq.Client.Backups().Schedule(t.Context())
		if m = schedule.Last; !slices.Contains(m.Recipients, key.PublicKey) {
			return errors.Join(err, errors.New("no backup for the new key"))
		}
		return nil
	})
	return key, m
}

func TestRecoveryKey_RestoresEverything(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch := newPair(t)
		hq.Restart(t, func(s *config.Settings, _ *config.Env) { s.Backup.Target = t.TempDir() })
		ctx, s := t.Context(), hq.Settings
		addSiteUser(t, hq, "ana@example.com", "sales", "hq")
		totp, _ := newSiteBrowser(t, hq, "ana@example.com").enrollTOTP()
		atHQ, atBranch := enterNationalID(t, hq, "A-1"), branch.Create(t, "contact", api.Fields{"last_name": "Reis"})
		lead := hq.Create(t, "lead", api.Fields{"last_name": "Quarrington"})
		_, err := hq.Client.Files().Attach(ctx, "contact", atHQ, client.FileInfo{Name: "a.txt", Size: 5, ModifiedAt: time.Now()}, strings.NewReader("terms"))
		must(t, err)
		awaitCreationEvent(t, hq.Client, atBranch, "lisbon")
		key, manifest := replaceRecoveryKey(t, hq)
		servertest.WantNoLeaks(t, s.Dir, key.Secret)

		// After the last backup: a new field key, a branch's value under it, and an erasure that destroys no key.
		_, err = hq.Client.Keys().Rotate(ctx, 0)
		must(t, err)
		time.Sleep(130 * time.Second) // virtual time, until the key is active
		later := enterNationalID(t, branch, "B-2")
		awaitCreationEvent(t, hq.Client, later, "lisbon")
		_, err = hq.Client.Privacy().Erase(ctx, api.ErasureRequest{Records: []string{"lead:" + lead}, Reason: "asked"})
		must(t, err)
		time.Sleep(3 * time.Second) // virtual time
		branch.Disconnect(t)
		hq.Stop()
		must(t, os.RemoveAll(s.Dir))

		target, err := backup.Open(s.Backup, nil)
		must(t, err)
		u, err := recovery.Unpack(ctx, target, manifest, []byte(key.Secret), t.TempDir(), servertest.Env())
		must(t, err)
		must(t, u.InstallIdentity(s.Dir))
		if got, err := u.Restore(ctx, s, servertest.Env()); err != nil || got.Files != 1 || got.ErasedAgain != 1 || got.AuditError != "" {
			t.Fatalf("got %+v, %v, want one file and one repeated erasure", got, err)
		}
		hq = servertest.Start(t, s)
		awaitNationalID(t, hq, atHQ, "A-1")
		newSiteBrowser(t, hq, "ana@example.com").signIn(http.StatusCreated, nextCode(totp))
		awaitCreationEvent(t, hq.Client, atHQ, "hq")
		awaitCreationEvent(t, hq.Client, atBranch, "lisbon")
		branch.Reconnect(t)
		awaitNationalID(t, hq, later, "B-2")
		awaitCreationEvent(t, hq.Client, later, "lisbon")
	})
}

func TestRecoveryKey_Replacement(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq := servertest.NewMaster(t, func(s *config.Settings, _ *config.Env) { s.Backup.Target = t.TempDir() })
		lost, _ := replaceRecoveryKey(t, hq)
		second := hq.Join(t, "hq", auth.RoleMaster)
		servertest.Eventually(t, second.Keys().CheckCanEncrypt)
		key, manifest := replaceRecoveryKey(t, hq)
		must(t, backup.CheckKey(manifest, []byte(key.Secret)))
		servertest.WantCode(t, backup.CheckKey(manifest, []byte(lost.Secret)), backup.CodeIdentity)
		servertest.Eventually(t, func() error {
			if second.Keys().Ring().RecoveryKey().Public != key.PublicKey {
				return errors.New("the other master has the old key")
			}
			return nil
		})
		_, manager := hq.AddUser(t, "manager", "hq")
		_, err := manager.Keys().ReplaceRecoveryKey(t.Context())
		servertest.WantCode(t, err, crm.CodeForbidden)
	})
}

func TestRecoveryKey_RestoresPortalPasswords(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq := servertest.NewMaster(t, func(s *config.Settings, _ *config.Env) { s.Backup.Target = t.TempDir() })
		ctx, s, browser := t.Context(), hq.Settings, newSiteBrowser(t, hq, "")
		post := func(want int, path, format string, args ...any) {
			t.Helper()
			body := strings.NewReader(fmt.Sprintf(format, args...))
			response, err := browser.http.Post(hq.Client.BaseURL+"/portal/api/v1/"+path, "application/json", body)
			must(t, err)
			if must(t, response.Body.Close()); response.StatusCode != want {
				t.Fatalf("%s with %v: got %s, want %d", path, args, response.Status, want)
			}
		}
		invite := func(contact string) string {
			var invitation api.Invitation
			must(t, hq.Client.Do(ctx, "POST", "/api/v1/contact/"+contact+"/invitation", api.Fields{}, &invitation))
			_, link, _ := strings.Cut(invitation.URL, "=")
			return link
		}
		ids := map[string]string{}
		for _, name := range []string{"eva", "quarrington"} {
			ids[name] = hq.Create(t, "contact", api.Fields{"last_name": name, "email": name + "@example.org"})
			post(http.StatusCreated, "session", `{"link":%q}`, invite(ids[name]))
			post(http.StatusNoContent, "password", `{"password":%q}`, firstStaffPassword)
		}
		link := invite(ids["eva"])
		key, manifest := replaceRecoveryKey(t, hq)
		_, err := hq.Client.Privacy().Erase(ctx, api.ErasureRequest{Records: []string{"contact:" + ids["quarrington"]}, Reason: "asked"})
		must(t, err)
		servertest.PassTime(3 * time.Second)
		hq.Stop()
		must(t, os.RemoveAll(s.Dir))

		target, err := backup.Open(s.Backup, nil)
		must(t, err)
		u, err := recovery.Unpack(ctx, target, manifest, []byte(key.Secret), t.TempDir(), servertest.Env())
		must(t, err)
		must(t, u.InstallIdentity(s.Dir))
		for _, password := range []string{firstStaffPassword, secondStaffPassword} { // a restore in place keeps the newer one
			_, err = u.Restore(ctx, s, servertest.Env())
			must(t, err)
			servertest.WantNoLeaks(t, s.Path(datadir.PortalDir), "quarrington")
			hq = servertest.Start(t, s)
			servertest.Eventually(t, hq.App().Ready)
			post(http.StatusUnauthorized, "session", `{"link":%q}`, link)
			post(http.StatusCreated, "session", `{"email":"eva@example.org","password":%q}`, password)
			post(http.StatusNoContent, "password", `{"password":%q}`, secondStaffPassword)
			hq.Stop()
		}
	})
}
