package server_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/fleet"
	"github.com/tradepost-crm/tradepost/app/identity"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/internal/fscrypt"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/httpapi"
	"github.com/tradepost-crm/tradepost/server/keystore"
	"github.com/tradepost-crm/tradepost/server/nodecert"
	"github.com/tradepost-crm/tradepost/server/servertest"
	"github.com/tradepost-crm/tradepost/test/smtpsink"
)

const keyManager = "manager@example.com"

// A softwareTPM is a running swtpm.
type softwareTPM struct {
	dir  string
	kill func()
}

func newSoftwareTPM(t *testing.T) *softwareTPM {
	t.Helper()
	if _, err := exec.LookPath("swtpm"); err != nil || testing.Short() {
		t.Skip("end-to-end: needs swtpm")
	}
	dir, err := os.MkdirTemp("", "tpm") // the path of a socket must be short
	must(t, err)
	t.Cleanup(func() { must(t, os.RemoveAll(dir)) })
	tpm := &softwareTPM{dir: dir}
	tpm.start(t)
	return tpm
}

func (s *softwareTPM) socket() string { return filepath.Join(s.dir, "socket") }

func (s *softwareTPM) use(settings *config.Settings, _ *config.Env) { settings.TPM = s.socket() }

func (s *softwareTPM) start(t *testing.T) {
	t.Helper()
	must(t, os.RemoveAll(s.socket()))
	cmd := exec.CommandContext(t.Context(), "swtpm", "socket", "--tpm2", "--tpmstate", "dir="+s.dir,
		"--server", "type=unixio,path="+s.socket(), "--flags", "not-need-init,startup-clear")
	must(t, cmd.Start())
	s.kill = sync.OnceFunc(func() { _, _ = cmd.Process.Kill(), cmd.Wait() })
	t.Cleanup(s.kill)
	servertest.Eventually(t, func() error {
		conn, err := net.Dial("unix", s.socket())
		if err == nil {
			err = conn.Close()
		}
		return err
	})
}

func sealedKeysOf(t *testing.T, n *servertest.Node) api.SealedKeys {
	t.Helper()
	status, err := n.Status(t.Context())
	must(t, err)
	return status.SealedKeys
}

// awaitSealed waits until the keys are unlocked, and sealed for that many passwords.
func awaitSealed(t *testing.T, n *servertest.Node, passwords int) {
	t.Helper()
	servertest.Eventually(t, func() error {
		if s := sealedKeysOf(t, n); s.Locked || s.Passwords != passwords {
			return fmt.Errorf("sealed keys: got %+v, want %d passwords", s, passwords)
		}
		return nil
	})
}

// restartWithoutSealing restarts a branch offline, and discards the keys that it seals while it stops.
func restartWithoutSealing(t *testing.T, n *servertest.Node, options ...servertest.Option) {
	t.Helper()
	n.Disconnect(t)
	path := n.Settings.Path(keystore.File)
	sealed, err := os.ReadFile(path)
	must(t, err)
	n.Stop()
	must(t, os.WriteFile(path, sealed, 0o600))
	n.Restart(t, options...)
}

// newSealedPair returns a branch with a manager who has never signed in, and a contact with the national ID 4711081542.
func newSealedPair(t *testing.T, options ...servertest.Option) (hq, branch *servertest.Node, manager, contact string) {
	t.Helper()
	hq, branch = servertest.NewPair(t, options...)
	manager = addSiteUser(t, hq, keyManager, "manager", "lisbon")
	awaitSealed(t, branch, 1)
	return hq, branch, manager, enterNationalID(t, branch, "4711081542")
}

func unlockAs(t *testing.T, n *servertest.Node, email, password string) error {
	anonymous := &client.Client{BaseURL: n.Client.BaseURL, HTTP: n.Client.HTTP}
	return anonymous.Keys().Unlock(t.Context(), api.UnlockRequest{Email: email, Password: password})
}

func revealNationalID(t *testing.T, n *servertest.Node, contact string) error {
	value, err := n.Client.Records().Reveal(t.Context(), "contact", contact, "national_id", "a test")
	if err == nil && value != "4711081542" {
		t.Errorf("revealed %q", value)
	}
	return err
}

// submitUnlockForm returns the page that follows.
func submitUnlockForm(baseURL string, form url.Values) (string, error) {
	defer http.DefaultClient.CloseIdleConnections()
	resp, err := http.PostForm(baseURL+httpapi.UnlockPath, form)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	page, err := io.ReadAll(resp.Body)
	return string(page), err
}

// unlockOutcomes returns the error code, or else the actor, of each attempt in the audit log of a stopped node.
func unlockOutcomes(t *testing.T, s config.Settings) string {
	t.Helper()
	var outcomes []string
	for entry, err := range audit.Read(s.DataPath("audit"), audit.Query{}) {
		if must(t, err); entry.Action == "keys.unlock" {
			outcomes = append(outcomes, entry.Outcome+entry.Actor)
		}
	}
	return strings.Join(outcomes, " ")
}

func requestUnlockKey(t *testing.T, hq *servertest.Node, lock string) string {
	t.Helper()
	nodes, _, err := hq.Client.Records().Page(t.Context(), "node", client.Query{Filter: `site == "lisbon"`})
	must(t, err)
	key, err := hq.Client.Nodes().UnlockKey(t.Context(), nodes.Items[0].ID, lock, "Ana called")
	must(t, err)
	hq.WantAuditEvent(t, "node.unlock-key", nodes.Items[0].ID)
	return key.Key
}

func TestSealedKeys_DiskAloneRevealsNothing(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch, manager, contact := newSealedPair(t)
		addSiteUser(t, hq, "clerk@example.com", "sales", "lisbon")
		branch.Sync(t, hq)
		secrets := []string{"4711081542", sitePassword}
		for text := range strings.SplitSeq(string(branch.Keys().Ring().Encode()), `"`) {
			if len(text) == 44 { // a key in Base64
				secrets = append(secrets, text[:43])
			}
		}
		if len(secrets) < 4 {
			t.Fatal("found no territory keys to search for")
		}
		restartWithoutSealing(t, branch)
		newSiteBrowser(t, branch, "clerk@example.com").signIn(http.StatusCreated, "")
		for _, attempt := range [][2]string{
			{"clerk@example.com", sitePassword}, {"", ""}, {keyManager, ""}, {keyManager, "a wrong guess"},
			{keyManager, storedSecrets(t, branch, manager)[0]},
		} {
			servertest.WantCode(t, unlockAs(t, branch, attempt[0], attempt[1]), crm.CodeUnauthorized)
		}
		servertest.WantCode(t, unlockAs(t, branch, keyManager, sitePassword), identity.CodeTooManyAttempts)
		servertest.WantCode(t, revealNationalID(t, branch, contact), fieldcrypt.CodeNoKeys)

		servertest.PassTime(15 * time.Second)
		must(t, unlockAs(t, branch, "Manager@Example.com", sitePassword))
		must(t, revealNationalID(t, branch, contact))
		branch.Stop()
		servertest.WantNoLeaks(t, branch.Settings.Dir, secrets...)
		want := strings.Repeat("unauthorized ", 5) + "too_many_attempts Manager@Example.com"
		if got := unlockOutcomes(t, branch.Settings); got != want {
			t.Errorf("audited %q, want %q", got, want)
		}
	})
}

func TestSealedKeys_ThrottledAttemptsCostLittle(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		_, branch, _, _ := newSealedPair(t)
		restartWithoutSealing(t, branch)
		onDisk, err := keystore.Open(branch.Settings, branch.Env)
		must(t, err)
		refreshes := 0
		onDisk.Refresh = func(context.Context) { refreshes++ }
		for i := range 40 {
			in := api.UnlockRequest{Email: fmt.Sprint(i, "@example.com"), Password: "a guess"}
			if i > 20 {
				in = api.UnlockRequest{UnlockKey: "1"}
			}
			if onDisk.Unlock(t.Context(), "", in) == nil || branch.Client.Keys().Unlock(t.Context(), in) == nil {
				t.Fatal("a guess unlocked the keys")
			}
		}
		branch.Stop()
		want := strings.Repeat("unauthorized ", 5) + strings.Repeat("too_many_attempts ", 5)
		if got := unlockOutcomes(t, branch.Settings); got != strings.TrimSpace(want) || refreshes != 5 {
			t.Errorf("audited %q and read the holders %d times, want %q and 5", got, refreshes, want)
		}
	})
}

func TestSealedKeys_FollowUsersErasuresAndRemoval(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch, manager, contact := newSealedPair(t)
		ctx := t.Context()
		dismissed := addSiteUser(t, hq, "gone@example.com", "manager", "lisbon")
		late := addSiteUser(t, hq, "late@example.com", "manager", "lisbon")
		addSiteUser(t, hq, "far@example.com", "admin", "hq")
		for _, role := range []string{"admin", "manager"} { // of these visitors, only the admin may unlock
			hq.Patch(t, "user", addSiteUser(t, hq, role+"@hq.example", role, "hq"), api.Fields{"signin_sites": []string{"lisbon"}})
		}
		branch.Sync(t, hq)
		awaitSealed(t, branch, 4)
		must(t, hq.Client.Users().SetPassword(ctx, manager, resetPassword))
		hq.Patch(t, "user", dismissed, api.Fields{"active": false})
		_, err := hq.Client.Privacy().Erase(ctx, api.ErasureRequest{Records: []string{"contact:" + contact}, Reason: "asked"})
		must(t, err)
		branch.Sync(t, hq)
		servertest.PassTime(3 * time.Second)
		restartWithoutSealing(t, branch)

		onDisk, err := keystore.Open(branch.Settings, branch.Env)
		must(t, err)
		must(t, onDisk.Unlock(ctx, "", api.UnlockRequest{Email: "admin@hq.example", Password: sitePassword}))
		if onDisk.Fields.Ring().DestroyedCount() == 0 || onDisk.Gossip.Ring().Empty() {
			t.Error("the file has the erased contact's key, or lacks the gossip keys")
		}
		branch.Patch(t, "user", late, api.Fields{"active": false})
		for _, email := range []string{"late@example.com", "gone@example.com", "manager@hq.example", keyManager} {
			servertest.WantCode(t, unlockAs(t, branch, email, sitePassword), crm.CodeUnauthorized)
		}
		must(t, branch.Client.Users().SetPassword(ctx, manager, sitePassword))
		must(t, unlockAs(t, branch, keyManager, resetPassword)) // a locked node cannot seal for the new one
		branch.Restart(t)
		servertest.WantCode(t, unlockAs(t, branch, keyManager, resetPassword), crm.CodeUnauthorized)
		must(t, unlockAs(t, branch, keyManager, sitePassword))

		branch.Reconnect(t)
		branch.Sync(t, hq)
		_, err = hq.Client.Nodes().Remove(ctx, branch.Identity().Node, api.NodeRemoval{Force: true})
		must(t, err)
		servertest.Eventually(t, func() error {
			if !datadir.Missing(branch.Settings.Path(keystore.File)) {
				return errors.New("the removed node still has its sealed keys")
			}
			return nil
		})
	})
}

func TestSealedKeys_RemovalAfterTheCertificateExpired(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch, _, _ := newSealedPair(t)
		redateCert(t, hq, branch, -18)
		must(t, hq.Master().RemoveNode(t.Context(), "admin", branch.Identity().Node))
		branch = servertest.Start(t, branch.Settings, servertest.WithEnv(branch.Env))
		if servertest.PassTime(10 * time.Second); !datadir.Missing(branch.Settings.Path(keystore.File)) {
			t.Error("the removed node still has its sealed keys")
		}
		servertest.WantCode(t, branch.Replica().Ready(), crm.CodeRemoved)

		_, _, err := fleet.AuthorizeRenewal(t.Context(), hq.App(), fleet.Renewal{Node: auth.Identity{Node: 99}})
		servertest.WantCode(t, err, crm.CodeNotFound) // an unknown node keeps its keys
	})
}

func TestSealedKeys_UnlockKeyWorksOnce(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch, _, contact := newSealedPair(t)
		restartWithoutSealing(t, branch)
		key := requestUnlockKey(t, hq, sealedKeysOf(t, branch).LockID)
		branch.Restart(t) // during the phone call
		page, err := submitUnlockForm(branch.Client.BaseURL, url.Values{"unlock_key": {key}})
		if err != nil || !strings.Contains(page, "is unlocked") {
			t.Fatalf("got %s, %v", page, err)
		}
		must(t, revealNationalID(t, branch, contact))
		branch.Restart(t)
		servertest.WantCode(t, branch.Client.Keys().Unlock(t.Context(), api.UnlockRequest{UnlockKey: key}), fscrypt.CodeInvalidKey)

		branch.Stop()
		must(t, os.WriteFile(branch.Settings.Path(keystore.File), []byte("{damaged"), 0o600))
		branch.Restart(t)
		branch.Reconnect(t)
		awaitSealed(t, branch, 1)
	})
}

func TestSealedKeys_KeepWhatTheMastersLost(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch, _, contact := newSealedPair(t)
		branch.Sync(t, hq)
		restartWithoutSealing(t, branch)
		stopAndLoseKeys(t, hq)
		hq.Restart(t)
		_, err := hq.Client.Keys().ReplaceLost(t.Context())
		must(t, err)
		branch.Reconnect(t)
		servertest.Eventually(t, branch.Keys().CheckCanEncrypt)
		servertest.PassTime(2 * time.Second)
		servertest.WantCode(t, revealNationalID(t, branch, contact), fieldcrypt.CodeNoKeys)
		must(t, unlockAs(t, branch, keyManager, sitePassword))
		must(t, revealNationalID(t, branch, contact))
		awaitKeyHealth(t, branch, 0, 1)
	})
}

func TestSealedKeys_BehindRelay(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch := servertest.NewPair(t)
		relay := hq.AddRelay(t)
		addSiteUser(t, hq, keyManager, "manager", "madrid")
		contact := enterNationalID(t, branch, "4711081542")
		awaitSealed(t, relay, 1)
		awaitBranch(t, hq, branch)
		restartWithoutSealing(t, relay)
		must(t, unlockAs(t, relay, keyManager, sitePassword))
		branch.Stop()
		must(t, os.Remove(branch.Settings.Path(keystore.File))) // as if it had never reached a master
		branch.Restart(t, reachingOnly(relay))
		relay.Reconnect(t)
		servertest.PassTime(2 * time.Minute)
		must(t, revealNationalID(t, branch, contact))
		relay.Stop()
		var used string
		for range 2 {
			branch.Restart(t)
			key := requestUnlockKey(t, hq, sealedKeysOf(t, branch).LockID)
			if key == used {
				t.Error("the unlock key was not replaced")
			}
			must(t, branch.Client.Keys().Unlock(t.Context(), api.UnlockRequest{UnlockKey: key}))
			must(t, revealNationalID(t, branch, contact))
			used = key
		}
	})
}

func TestDiskKeys_NeedAValidCertificateOfAMember(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch := servertest.NewPair(t)
		ctx, addr, valid := t.Context(), hq.AddRelay(t).Settings.Listen.Sync, branch.Cert()
		redateCert(t, hq, branch, -18)
		expired, err := auth.LoadNodeCert(branch.Settings.Dir, hq.CA())
		must(t, err)
		_, err = nodecert.FetchDiskKeys(ctx, hq.Env, addr, valid, hq.CA())
		must(t, err)
		if _, err := nodecert.FetchDiskKeys(ctx, hq.Env, addr, expired, hq.CA()); err == nil {
			t.Error("an expired certificate got the disk keys")
		}
		must(t, hq.Master().RemoveNode(ctx, "admin", branch.Identity().Node))
		_, err = nodecert.FetchDiskKeys(ctx, hq.Env, addr, valid, hq.CA())
		servertest.WantCode(t, err, crm.CodeRemoved)
	})
}

func TestOfflineRestart_KeepsJobsAndDataAge(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		_, branch, _, contact := newSealedPair(t)
		ctx, spec := t.Context(), api.ImportSpec{Entity: "account"}
		branch.Disconnect(t)
		before := servertest.ImportCSV(t, branch.Jobs(), spec, "name,employees\nAsh,1\nBad,many\n")
		interrupted, err := branch.Client.Imports().Upload(ctx, "a.csv", strings.NewReader("name\nBeech\n"))
		must(t, err)
		branch.Wrap(stalledNode{branch.Backend()})
		_, err = branch.Client.Imports().Start(ctx, interrupted.ID, spec, false)
		must(t, err)
		branch.Restart(t)
		whileLocked := servertest.ImportCSV(t, branch.Jobs(), spec, "name,employees\nCedar,1\nBad,many\n")
		branch.WantCount(t, "account", `name == "Beech"`, 0)
		must(t, unlockAs(t, branch, keyManager, sitePassword))
		servertest.PassTime(5 * time.Second)
		branch.WantCount(t, "account", `name == "Beech"`, 1)

		branch.Restart(t)
		must(t, unlockAs(t, branch, keyManager, sitePassword))
		for _, job := range []api.Job{before, whileLocked} {
			var rows strings.Builder
			if err := branch.Client.Jobs().FailedRows(ctx, job.ID, &rows); err != nil || !strings.Contains(rows.String(), "many") {
				t.Errorf("failed rows of job %d: got %q, %v", job.ID, &rows, err)
			}
		}
		if _, freshness, err := branch.Client.Records().Get(ctx, "contact", contact, client.ReadOptions{}); err != nil || freshness.AsOf.IsZero() {
			t.Errorf("got %+v, %v, want the time of the last sync", freshness, err)
		}

		env := branch.Env
		env.Now = func() time.Time { return time.Unix(0, 0) }
		in1970, err := keystore.Open(branch.Settings, env)
		must(t, err)
		must(t, in1970.Unlock(ctx, "", api.UnlockRequest{Email: keyManager, Password: sitePassword}))
		must(t, in1970.Fields.CheckCanEncrypt())
	})
}

func TestOfflineRestart_KeepsUploadsMadeWhileLocked(t *testing.T) {
	for name, unlock := range map[string]func(*testing.T, *servertest.Node){
		"password":  func(t *testing.T, n *servertest.Node) { must(t, unlockAs(t, n, keyManager, sitePassword)) },
		"reconnect": func(t *testing.T, n *servertest.Node) { n.Reconnect(t) },
	} {
		t.Run(name, func(t *testing.T) {
			servertest.InVirtualTime(t, func(t *testing.T) {
				_, branch, _, _ := newSealedPair(t)
				restartWithoutSealing(t, branch)
				var jobs []api.Job
				for _, account := range []string{"Zanzibar Winery", "Timbuktu Books"} {
					job, err := branch.Client.Imports().Upload(t.Context(), "a.csv", strings.NewReader("name\n"+account+"\n"))
					must(t, err)
					jobs = append(jobs, job)
					restartWithoutSealing(t, branch)
					servertest.WantNoLeaks(t, branch.Settings.Dir, account)
				}
				unlock(t, branch)
				awaitSealed(t, branch, 1)
				for _, job := range jobs {
					_, err := branch.Client.Imports().Start(t.Context(), job.ID, api.ImportSpec{Entity: "account"}, false)
					must(t, err)
				}
				servertest.PassTime(5 * time.Second)
				branch.WantCount(t, "account", `name in ["Zanzibar Winery", "Timbuktu Books"]`, 2)
			})
		})
	}
}

func TestOfflineRestart_ReportsWaitForTheUnlock(t *testing.T) {
	sink := smtpsink.New(t, nil, false, func(_, password string) bool { return password == "secret" })
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch, _, _ := newSealedPair(t)
		in := api.MailServerInput{MailServer: api.MailServer{Server: sink.Addr, From: "crm@example.com", User: "crm", Branches: true}}
		in.Password = "secret"
		_, err := hq.Client.Company().SetMailServer(t.Context(), in)
		must(t, err)
		report := branch.Create(t, "saved_report", api.Fields{"name": "Accounts", "entity": "account", "measure": "count"})
		branch.Create(t, "report_schedule", api.Fields{"report": report, "every": "day", "hour": 1,
			"to": "ana@example.com", "format": "csv", "node": branch.Identity().Node})
		branch.Sync(t, hq)
		hq.Stop()
		branch.Stop()
		servertest.PassTime(25 * time.Hour)
		branch.Restart(t)
		servertest.PassTime(2 * time.Minute)
		branch.WantCount(t, "report_schedule", `last_error == null && last_run == null`, 1)
		must(t, unlockAs(t, branch, keyManager, sitePassword))
		if servertest.PassTime(2 * time.Minute); sink.UnreadCount() != 1 {
			t.Errorf("sent %d emails after the unlock, want 1", sink.UnreadCount())
		}
	})
}

// A stalledNode commits nothing.
type stalledNode struct{ app.Node }

func (stalledNode) Commit(ctx context.Context, _ crm.Request) (crm.Receipt, error) {
	<-ctx.Done()
	return crm.Receipt{}, ctx.Err()
}

func TestSealedKeys_TPM(t *testing.T) {
	tpm, other := newSoftwareTPM(t), newSoftwareTPM(t)
	_, branch, _, contact := newSealedPair(t, tpm.use)
	for range 6 { // more power cuts than the TPM's dictionary attack protection allows
		branch.Disconnect(t)
		branch.Stop()
		tpm.kill()
		tpm.start(t)
		branch.Restart(t)
		must(t, revealNationalID(t, branch, contact))
	}
	wantManualUnlock := func() {
		t.Helper()
		servertest.WantCode(t, revealNationalID(t, branch, contact), fieldcrypt.CodeNoKeys)
		if status, err := branch.Status(t.Context()); err != nil || !strings.Contains(fmt.Sprint(status.Problems), "TPM failed") {
			t.Errorf("got %v, %v, want a problem with the TPM", status.Problems, err)
		}
		must(t, unlockAs(t, branch, keyManager, sitePassword))
	}
	branch.Restart(t, other.use) // the disk in another machine
	wantManualUnlock()
	branch.Restart(t)
	must(t, revealNationalID(t, branch, contact))
	branch.Stop()
	other.kill()
	branch.Restart(t)
	wantManualUnlock()
}

func TestOfflineRestart_BlocksOnlyWithEncryptedValues(t *testing.T) {
	for want, fields := range map[bool]api.Fields{false: {"name": "Ash"}, true: {"name": "Ash", "tax_id": "1"}} {
		servertest.InVirtualTime(t, func(t *testing.T) {
			_, branch := newPairWithURLs(t)
			servertest.Eventually(t, branch.Keys().CheckCanEncrypt)
			branch.Create(t, "account", fields)
			branch.Disconnect(t)
			branch.Restart(t)
			synctest.Wait()
			status, err := branch.Status(t.Context())
			must(t, err)
			i := slices.IndexFunc(status.Problems, func(p api.NodeProblem) bool { return p.Code == keystore.CodeLocked })
			if i < 0 || status.Problems[i].Blocking != want || strings.Contains(status.Problems[i].Remedy, "Ask a site manager") {
				t.Errorf("got %#v, want blocking %t and no advice to ask a manager", status.Problems, want)
			}
		})
	}
}
