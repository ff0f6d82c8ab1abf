package server_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/server/servertest"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/test/leakscan"
)

const sitePassword = "gravel umbrella sonata"

// A siteBrowser is one user's browser at one node.
type siteBrowser struct {
	t     *testing.T
	node  *servertest.Node
	email string
	http  http.Client
}

func newSiteBrowser(t *testing.T, n *servertest.Node, email string) *siteBrowser {
	jar, err := cookiejar.New(nil)
	must(t, err)
	return &siteBrowser{t, n, email, http.Client{Jar: jar}}
}

func (b *siteBrowser) call(method, path, body string) (int, string) {
	b.t.Helper()
	r, err := http.NewRequestWithContext(b.t.Context(), method, b.node.Client.BaseURL+"/api/v1/"+path, strings.NewReader(body))
	must(b.t, err)
	resp, err := b.http.Do(r)
	must(b.t, err)
	text, err := io.ReadAll(resp.Body)
	must(b.t, errors.Join(err, resp.Body.Close()))
	return resp.StatusCode, string(text)
}

func (b *siteBrowser) want(status int, method, path, body string) string {
	b.t.Helper()
	got, text := b.call(method, path, body)
	if got != status {
		b.t.Fatalf("%s at %s: %s %s: got %d %s, want %d", b.email, b.node.Identity().Site, method, path, got, text, status)
	}
	return text
}

func (b *siteBrowser) signIn(status int, code string) string {
	b.t.Helper()
	return b.want(status, "POST", "session", fmt.Sprintf(`{"email":%q,"password":%q,"code":%q}`, b.email, sitePassword, code))
}

// enrollTOTP signs in and sets up an authenticator app.
func (b *siteBrowser) enrollTOTP() (key auth.TOTP, recoveryCodes []string) {
	b.t.Helper()
	servertest.Eventually(b.t, b.node.Keys().CheckCanEncrypt)
	b.signIn(http.StatusCreated, "")
	return b.addTOTP()
}

// addTOTP sets up an authenticator app in the current session.
func (b *siteBrowser) addTOTP() (key auth.TOTP, recoveryCodes []string) {
	b.t.Helper()
	var enrollment api.TOTPEnrollment
	must(b.t, json.Unmarshal([]byte(b.want(http.StatusOK, "POST", "credentials/begin", `{"kind":"totp"}`)), &enrollment))
	key = auth.TOTP(enrollment.Secret)
	var added struct {
		Codes []string `json:"recovery_codes"`
	}
	must(b.t, json.Unmarshal([]byte(b.want(http.StatusCreated, "POST", "credentials", `{"kind":"totp","code":"`+key.Code(time.Now())+`"}`)), &added))
	return key, added.Codes
}

// nextCode returns a code that has not been used yet.
func nextCode(key auth.TOTP) string {
	time.Sleep(30 * time.Second) // virtual time
	return key.Code(time.Now())
}

// addSiteUser creates a user with a password at the master and returns the user's ID.
func addSiteUser(t *testing.T, hq *servertest.Node, email, role, site string) string {
	t.Helper()
	user, err := hq.Client.Records().Create(t.Context(), "user", api.Fields{
		"name": "Test User", "email": email, "roles": []string{role}, "site": site,
	}, servertest.WaitCommitted)
	must(t, err)
	must(t, hq.Client.Users().SetPassword(t.Context(), user.Item.ID, sitePassword))
	return user.Item.ID
}

// awaitBranch waits until the branch has no pending edits and has verified the master's current revision.
func awaitBranch(t *testing.T, hq, branch *servertest.Node) {
	t.Helper()
	servertest.Eventually(t, func() error {
		if s := branch.Replica().Status(); s.Outbox.Entries > 0 {
			return errors.New("the branch has pending edits")
		}
		return nil
	})
	f, err := hq.Backend().Read(t.Context(), crm.Consistency{Level: crm.Leader}, func(*store.Reader) error { return nil })
	must(t, err)
	servertest.Eventually(t, func() error {
		if s := branch.Replica().Status(); s.VerifiedRev < f.Rev || s.RepairedTerritories > 0 {
			return fmt.Errorf("the branch has verified revision %d of %d, with %d repairs", s.VerifiedRev, f.Rev, s.RepairedTerritories)
		}
		return nil
	})
}

// storedSecrets returns the password hashes and recovery code hashes that the node holds for a user.
func storedSecrets(t *testing.T, n *servertest.Node, user string) (out []string) {
	t.Helper()
	_, err := n.Backend().Read(t.Context(), crm.Consistency{Level: crm.Local}, func(rd *store.Reader) error {
		for r, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityCredential)) {
			if err != nil {
				return err
			}
			if text := r.Value(crm.CredentialSecret).Str() + r.Value(crm.CredentialKey).Str(); text != "" && r.Value(crm.CredentialUser).Str() == user {
				out = append(out, text[max(0, len(text)-32):])
			}
		}
		return nil
	})
	must(t, err)
	return out
}

// A branch's disk holds nothing with which to sign in as the head office admin, and no usable TOTP secret
// of anyone.
func TestCredentials_NotOnOtherBranches(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, lisbon := newPair(t)
		admin, ana := addSiteUser(t, hq, "root@example.com", "admin", "hq"), addSiteUser(t, hq, "ana@example.com", "sales", "lisbon")
		awaitBranch(t, hq, lisbon)
		adminKey, _ := newSiteBrowser(t, hq, "root@example.com").enrollTOTP()
		anaKey, _ := newSiteBrowser(t, lisbon, "ana@example.com").enrollTOTP()
		awaitBranch(t, hq, lisbon)

		servertest.WantNoLeaks(t, lisbon.Settings.Dir, append(storedSecrets(t, hq, admin), string(adminKey), string(anaKey))...)
		servertest.WantNoLeaks(t, hq.Settings.Dir, string(adminKey), string(anaKey))
		if r, err := leakscan.NewSearch(storedSecrets(t, hq, ana)...).ScanDirs(lisbon.Settings.Dir); err != nil || len(r.Found) == 0 {
			t.Errorf("the scan does not find the hashes of the branch's own user: %v", err)
		}
		newSiteBrowser(t, hq, "ana@example.com").signIn(http.StatusCreated, nextCode(anaKey))

		refused := newSiteBrowser(t, lisbon, "root@example.com").signIn(http.StatusUnauthorized, nextCode(adminKey))
		unknown := newSiteBrowser(t, lisbon, "nobody@example.com").signIn(http.StatusUnauthorized, "")
		var a, b struct{ Code, Detail string }
		must(t, errors.Join(json.Unmarshal([]byte(refused), &a), json.Unmarshal([]byte(unknown), &b)))
		if a != b || a.Detail == "" {
			t.Errorf("a user of another site gets %s, but an unknown user gets %s", refused, unknown)
		}
		if _, err := lisbon.Client.Users().CreateToken(t.Context(), "user", admin); crm.CodeOf(err) != crm.CodeForbidden {
			t.Errorf("token for the head office admin at the branch: got %v, want forbidden", err)
		}
	})
}

// Credentials, sessions and tokens follow the sites where a user may sign in, whichever way head office
// changes them.
func TestCredentials_FollowSignInSites(t *testing.T) {
	if testing.Short() {
		t.Skip("end-to-end: hashes many passwords")
	}
	for name, c := range map[string]struct {
		entity        string
		allow, forbid api.Fields
	}{
		"own site":   {"user", api.Fields{"site": "lisbon"}, api.Fields{"site": "porto"}},
		"added site": {"user", api.Fields{"signin_sites": []string{"lisbon"}}, api.Fields{"signin_sites": nil}},
		"whole site": {"site", api.Fields{"signin_for": []string{"porto"}}, api.Fields{"signin_for": nil}},
	} {
		t.Run(name, func(t *testing.T) {
			servertest.InVirtualTime(t, func(t *testing.T) {
				hq, lisbon := newPair(t)
				ctx := t.Context()
				_, err := hq.Client.Sites().Add(ctx, api.NewSite{Name: "porto", Territories: []string{"iberia"}}, 0)
				must(t, err)
				user := addSiteUser(t, hq, "rui@example.com", "sales", "porto")
				atMaster, atBranch := newSiteBrowser(t, hq, "rui@example.com"), newSiteBrowser(t, lisbon, "rui@example.com")
				key, _ := atMaster.enrollTOTP()
				change := func(at *client.Client, fields api.Fields) (err error) {
					if c.entity == "user" {
						_, err = at.Records().Patch(ctx, "user", user, "", fields, servertest.WaitCommitted)
						return err
					}
					sites, _ := fields["signin_for"].([]string)
					sites = append([]string{}, sites...) // null would leave the setting unchanged
					_, err = at.Sites().Update(ctx, "lisbon", api.SiteChange{SiteSettings: api.SiteSettings{SignInFor: &sites}}, servertest.WaitCommitted)
					return err
				}
				edit := func(fields api.Fields, wantOffered bool) {
					t.Helper()
					must(t, change(hq.Client, fields))
					awaitBranch(t, hq, lisbon)
					nodes := atMaster.want(http.StatusOK, "GET", "discovery?site=porto", "")
					if strings.Contains(nodes, `"lisbon"`) != wantOffered || !strings.Contains(nodes, `"hq"`) {
						t.Errorf("discovery after %v: %s", fields, nodes)
					}
				}
				awaitBranch(t, hq, lisbon)
				if err := change(lisbon.Client, c.allow); crm.CodeOf(err) != crm.CodeForbidden {
					t.Fatalf("%v at the branch: got %v, want forbidden", c.allow, err)
				}

				edit(c.allow, true)
				secrets := storedSecrets(t, lisbon, user)
				must(t, hq.Client.Users().SetPassword(ctx, user, sitePassword)) // the branch must lose the replaced hash too
				atMaster.signIn(http.StatusCreated, nextCode(key))
				awaitBranch(t, hq, lisbon)
				secrets = append(secrets, storedSecrets(t, lisbon, user)...)
				atBranch.signIn(http.StatusCreated, nextCode(key))
				token, err := lisbon.Client.Users().CreateToken(ctx, "user", user)
				must(t, err)
				tokenClient := client.Client{BaseURL: lisbon.Client.BaseURL, Token: token.Token}
				_, err = tokenClient.Schema().Get(ctx)
				must(t, err)

				edit(c.forbid, false)
				atBranch.want(http.StatusUnauthorized, "GET", "session", "")
				atBranch.signIn(http.StatusUnauthorized, nextCode(key))
				if _, err := tokenClient.Schema().Get(ctx); crm.CodeOf(err) != crm.CodeUnauthorized {
					t.Errorf("token after %v: got %v, want unauthorized", c.forbid, err)
				}
				time.Sleep(time.Minute) // virtual time
				servertest.WantNoLeaks(t, lisbon.Settings.Dir, secrets...)

				edit(c.allow, true)
				atBranch.signIn(http.StatusCreated, nextCode(key))
			})
		})
	}
}

// A branch that restarts offline and is not unlocked refuses authenticator codes with a clear error,
// accepts a recovery code, and lets its own user change the password.
func TestTOTP_OfflineRestart(t *testing.T) {
	if testing.Short() {
		t.Skip("end-to-end: hashes many passwords")
	}
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, lisbon := newPair(t)
		ana := addSiteUser(t, hq, "ana@example.com", "sales", "lisbon")
		awaitBranch(t, hq, lisbon)
		key, recoveryCodes := newSiteBrowser(t, lisbon, "ana@example.com").enrollTOTP()
		awaitBranch(t, hq, lisbon)
		hq.Stop()
		lisbon.Stop()
		lisbon = servertest.Start(t, lisbon.Settings)
		servertest.Eventually(t, lisbon.Backend().Ready)

		browser := newSiteBrowser(t, lisbon, "ana@example.com")
		text := browser.signIn(http.StatusServiceUnavailable, nextCode(key))
		if !strings.Contains(text, "keys_missing") || !strings.Contains(text, "enter a recovery code") {
			t.Errorf("got %s, want keys_missing with a hint", text)
		}
		browser.signIn(http.StatusCreated, recoveryCodes[0])
		must(t, lisbon.Client.Users().SetPassword(t.Context(), ana, sitePassword))
		changed := storedSecrets(t, lisbon, ana)

		hq = servertest.Start(t, hq.Settings)
		awaitBranch(t, hq, lisbon)
		if got := storedSecrets(t, hq, ana); strings.Join(got, " ") != strings.Join(changed, " ") {
			t.Errorf("the master has %q, want the branch's %q", got, changed)
		}
		servertest.Eventually(t, lisbon.Keys().CheckCanEncrypt)
		browser.signIn(http.StatusCreated, nextCode(key))
	})
}

// A branch that cannot change a user's credentials refuses their invitations, says where they work, and leaves them
// valid. It accepts each of their recovery codes once, even offline, but cannot delete one that it does not know.
func TestSignIn_SingleUseSecretsAtOtherSites(t *testing.T) {
	if testing.Short() {
		t.Skip("end-to-end: hashes many passwords")
	}
	for name, c := range map[string]struct {
		role, site       string
		added, signInFor []string
		want             string
	}{
		"added site":        {"sales", "porto", []string{"lisbon"}, []string{}, "at your own site or at head office"},
		"whole site":        {"sales", "porto", nil, []string{"porto"}, "at your own site or at head office"},
		"admin at own site": {"admin", "lisbon", nil, []string{}, "at head office"},
	} {
		t.Run(name, func(t *testing.T) {
			servertest.InVirtualTime(t, func(t *testing.T) {
				hq, lisbon := newPair(t)
				ctx := t.Context()
				_, err := hq.Client.Sites().Add(ctx, api.NewSite{Name: "porto", Territories: []string{"iberia"}}, 0)
				must(t, err)
				user := addSiteUser(t, hq, "rui@example.com", c.role, c.site)
				_, err = hq.Client.Records().Patch(ctx, "user", user, "", api.Fields{"signin_sites": c.added}, servertest.WaitCommitted)
				must(t, err)
				change := api.SiteChange{SiteSettings: api.SiteSettings{SignInFor: &c.signInFor}}
				_, err = hq.Client.Sites().Update(ctx, "lisbon", change, servertest.WaitCommitted)
				must(t, err)
				atMaster, atBranch := newSiteBrowser(t, hq, "rui@example.com"), newSiteBrowser(t, lisbon, "rui@example.com")
				key, recoveryCodes := atMaster.enrollTOTP()
				invitation, err := hq.Client.Users().Invite(ctx, user, false, false)
				must(t, err)
				_, secret, _ := strings.Cut(invitation.URL, "=")
				accept := func(b *siteBrowser, status int) string {
					return b.want(status, "POST", "session", fmt.Sprintf(`{"invitation":%q,"password":%q,"code":%q}`, secret, resetPassword, nextCode(key)))
				}
				awaitBranch(t, hq, lisbon)

				if text := accept(atBranch, http.StatusForbidden); !strings.Contains(text, "open the link "+c.want) {
					t.Errorf("invitation: got %s, want %q", text, c.want)
				}
				lisbon.Disconnect(t)
				wantRecoveryCodesProtected(t, lisbon, "rui@example.com")
				atBranch.signIn(http.StatusCreated, recoveryCodes[0])
				for _, b := range []*siteBrowser{atBranch, atMaster} { // neither node knows of the other use
					b.signIn(http.StatusCreated, recoveryCodes[1])
				}
				lisbon.Restart(t)
				unlockKey := requestUnlockKey(t, hq, sealedKeysOf(t, lisbon).LockID)
				must(t, lisbon.Client.Keys().Unlock(ctx, api.UnlockRequest{UnlockKey: unlockKey}))
				newSiteBrowser(t, lisbon, "rui@example.com").signIn(http.StatusUnauthorized, recoveryCodes[0])
				lisbon.Reconnect(t)
				awaitBranch(t, hq, lisbon)
				hq.WantCount(t, "review", `kind in ["rejected", "parked"]`, 0)
				atMaster.signIn(http.StatusUnauthorized, recoveryCodes[0])
				atMaster.signIn(http.StatusCreated, recoveryCodes[2])
				accept(atMaster, http.StatusCreated)
			})
		})
	}
}

// wantRecoveryCodesProtected tries to delete each recovery code at a branch, with the stored hash as its proof.
func wantRecoveryCodesProtected(t *testing.T, branch *servertest.Node, actor string) {
	t.Helper()
	var requests []crm.Request
	_, err := branch.Backend().Read(t.Context(), crm.Consistency{Level: crm.Local}, func(rd *store.Reader) error {
		for r, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityCredential)) {
			if must(t, err); r.Value(crm.CredentialKind).Str() == "recovery" {
				op := crm.Op{Kind: crm.OpDelete, Entity: r.Entity, Record: r.ID, BaseVersion: rd.Version(r)}
				intent := crm.IntentRecoveryPrefix + r.Value(crm.CredentialKey).Str()
				requests = append(requests, crm.Request{Actor: actor, Intent: intent, Ops: []crm.Op{op}})
			}
		}
		return nil
	})
	if must(t, err); len(requests) == 0 {
		t.Fatal("the branch has no recovery codes")
	}
	for _, req := range requests {
		_, err := branch.Backend().Commit(t.Context(), req)
		servertest.WantCode(t, err, crm.CodeForbidden)
	}
}

// After a key rotation, TOTP secrets and their copies are encrypted with the new key.
func TestTOTP_KeyRotation(t *testing.T) {
	if testing.Short() {
		t.Skip("end-to-end: hashes many passwords")
	}
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, lisbon := newPair(t)
		user := addSiteUser(t, hq, "root@example.com", "admin", "hq")
		_, err := hq.Client.Records().Patch(t.Context(), "user", user, "", api.Fields{"signin_sites": []string{"lisbon"}}, servertest.WaitCommitted)
		must(t, err)
		key, _ := newSiteBrowser(t, hq, "root@example.com").enrollTOTP()
		old := hq.Keys().Ring().ActiveRoot(time.Now()).ID
		must(t, hq.Keys().AddRoot())
		time.Sleep(150 * time.Second) // virtual time, until the new key is active and in use on both nodes
		for _, n := range []*servertest.Node{hq, lisbon} {
			must(t, n.Keys().Update(func(r *fieldcrypt.Ring) (*fieldcrypt.Ring, error) { return r.Drop(old), nil }))
			newSiteBrowser(t, n, "root@example.com").signIn(http.StatusCreated, nextCode(key))
		}
	})
}
