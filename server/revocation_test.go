package server_test

import (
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
	"github.com/tradepost-crm/tradepost/server/servertest"
)

const (
	stolenPassword = "otter lamp gravel one"
	thiefPassword  = "thief walnut comet three"
	resetPassword  = "violet crane pebble two"
)

// A theft is a master, a branch, and a user of that branch whose password is stolen.
type theft struct {
	*testing.T
	hq, lisbon *servertest.Node
	user       string
	syncs      int
}

func newTheft(t *testing.T) *theft {
	th := &theft{T: t}
	th.hq, th.lisbon = newPair(t)
	user, err := th.hq.Client.Records().Create(t.Context(), "user", api.Fields{
		"name": "Max", "email": "max@example.com", "roles": []string{"sales"}, "site": "lisbon",
	}, 0)
	must(t, err)
	th.user = user.Item.ID
	must(t, th.hq.Client.Users().SetPassword(t.Context(), th.user, stolenPassword))
	th.sync()
	return th
}

// sync returns when each node has the other's edits.
func (th *theft) sync() {
	th.Helper()
	th.syncs++
	_, err := th.lisbon.Client.Records().Create(th.Context(), "account", api.Fields{"name": fmt.Sprint("Marker ", th.syncs)}, servertest.WaitCommitted)
	must(th.T, err)
}

// partitioned runs each function while the other node is down. The branch's edits are decided last.
func (th *theft) partitioned(atBranch, atMaster func(*servertest.Node)) {
	th.hq.Stop()
	atBranch(th.lisbon)
	th.lisbon.Stop()
	th.hq = servertest.Start(th.T, th.hq.Settings)
	servertest.Eventually(th.T, func() error {
		_, err := th.hq.Client.Records().Create(th.Context(), "account", api.Fields{"name": "Marker"}, 0)
		return err
	})
	atMaster(th.hq)
	th.lisbon = servertest.Start(th.T, th.lisbon.Settings)
	th.sync()
}

// signIn returns a function that sends requests in a new session, or nil if the password is refused.
func (th *theft) signIn(n *servertest.Node, password string) func(method, path, body string) int {
	jar, err := cookiejar.New(nil)
	must(th.T, err)
	send := func(method, path, body string) int {
		r, err := http.NewRequestWithContext(th.Context(), method, n.Client.BaseURL+"/api/v1/"+path, strings.NewReader(body))
		must(th.T, err)
		r.Close = true // the node may restart
		resp, err := (&http.Client{Jar: jar}).Do(r)
		must(th.T, err)
		_, err = io.Copy(io.Discard, resp.Body)
		must(th.T, err)
		must(th.T, resp.Body.Close())
		return resp.StatusCode
	}
	if send("POST", "session", `{"email":"max@example.com","password":"`+password+`"}`) != http.StatusCreated {
		return nil
	}
	return send
}

// changePassword changes the stolen password as the thief, and returns the thief's session.
func (th *theft) changePassword(n *servertest.Node) func(method, path, body string) int {
	session := th.signIn(n, stolenPassword)
	if status := session("POST", "credentials", `{"kind":"password","password":"`+thiefPassword+`"}`); status != http.StatusCreated {
		th.Fatalf("change the password: got status %d", status)
	}
	return session
}

func (th *theft) wantPassword(password string, works bool) {
	th.Helper()
	for name, n := range map[string]*servertest.Node{"master": th.hq, "branch": th.lisbon} {
		if got := th.signIn(n, password) != nil; got != works {
			th.Errorf("%q works at the %s: %v, want %v", password, name, got, works)
		}
	}
}

func (th *theft) wantAlert() {
	th.Helper()
	page, _, err := th.hq.Client.Records().Page(th.Context(), "review", client.Query{Filter: `code == "credential_revoked"`})
	must(th.T, err)
	if len(page.Items) == 0 || page.Items[0].Text("record") != th.user {
		th.Errorf("got review items %v, want one about the user", page.Items)
	}
}

func (th *theft) edit(n *servertest.Node, fields api.Fields) {
	_, err := n.Client.Records().Patch(th.Context(), "user", th.user, "", fields, 0)
	must(th.T, err)
}

// What a thief creates at an offline branch does not survive a revocation at head office, even if it is
// later by the clock.
func TestRevocation_VoidsOfflineChanges(t *testing.T) {
	for name, c := range map[string]struct {
		revoke   func(*theft)
		password string // the one that works afterward
	}{
		"reset":    {func(th *theft) { must(th.T, th.hq.Client.Users().SetPassword(th.Context(), th.user, resetPassword)) }, resetPassword},
		"sign-out": {func(th *theft) { must(th.T, th.hq.Client.Users().SignOut(th.Context(), th.user)) }, stolenPassword},
		"reactivation": {func(th *theft) {
			th.edit(th.hq, api.Fields{"active": false})
			th.edit(th.hq, api.Fields{"active": true})
		}, stolenPassword},
	} {
		t.Run(name, func(t *testing.T) {
			if testing.Short() && name != "reset" {
				t.Skip("restarts nodes and hashes many passwords")
			}
			servertest.InVirtualTime(t, func(t *testing.T) {
				th := newTheft(t)
				var session func(method, path, body string) int
				var token api.UserToken
				th.partitioned(func(n *servertest.Node) {
					// A sign-out with a clock that is far ahead must not hide the one at head office.
					th.edit(n, api.Fields{"signed_out": time.Now().AddDate(1, 0, 0).UTC()})
					session = th.changePassword(n)
					var err error
					token, err = n.Client.Users().CreateToken(t.Context(), "user", th.user)
					must(t, err)
				}, func(*servertest.Node) { c.revoke(th) })
				th.wantPassword(thiefPassword, false)
				th.wantPassword(c.password, true)
				if status := session("GET", "account", ""); status != http.StatusUnauthorized {
					t.Errorf("the thief's session: got status %d, want 401", status)
				}
				revoked := &client.Client{BaseURL: th.lisbon.Client.BaseURL, Token: token.Token}
				if _, err := revoked.Schema().Get(t.Context()); crm.CodeOf(err) != crm.CodeUnauthorized {
					t.Errorf("the thief's token: got %v, want unauthorized", err)
				}
				th.wantAlert()
			})
		})
	}
}

// A revocation at an offline branch voids what the thief created elsewhere, although that was decided first.
func TestRevocation_ArrivesLast(t *testing.T) {
	if testing.Short() {
		t.Skip("restarts nodes and hashes many passwords")
	}
	for name, reset := range map[string]bool{"reset": true, "sign-out": false} {
		t.Run(name, func(t *testing.T) {
			servertest.InVirtualTime(t, func(t *testing.T) {
				th := newTheft(t)
				var session func(method, path, body string) int
				th.partitioned(func(n *servertest.Node) {
					if reset {
						must(t, n.Client.Users().SetPassword(t.Context(), th.user, resetPassword))
					} else {
						must(t, n.Client.Users().SignOut(t.Context(), th.user))
					}
				}, func(n *servertest.Node) { session = th.changePassword(n) })
				th.wantPassword(thiefPassword, false)
				th.wantPassword(resetPassword, reset)
				if status := session("GET", "account", ""); status != http.StatusUnauthorized {
					t.Errorf("the thief's session: got status %d, want 401", status)
				}
				th.wantAlert()
			})
		})
	}
}

// A late sign-out does not bring back the password that a voided one replaced, because the user may have
// changed it after a theft. The alert says how to let the user in again.
func TestRevocation_LateSignOutLeavesNoPassword(t *testing.T) {
	if testing.Short() {
		t.Skip("restarts nodes and hashes many passwords")
	}
	servertest.InVirtualTime(t, func(t *testing.T) {
		th := newTheft(t)
		th.partitioned(func(n *servertest.Node) { must(t, n.Client.Users().SignOut(t.Context(), th.user)) }, func(n *servertest.Node) { th.changePassword(n) })
		th.wantPassword(thiefPassword, false)
		th.wantPassword(stolenPassword, false)
		page, _, err := th.hq.Client.Records().Page(t.Context(), "review", client.Query{Filter: `code == "credential_revoked"`})
		must(t, err)
		if len(page.Items) != 1 || !strings.Contains(page.Items[0].Text("message"), "tradepost user invite max@example.com") {
			t.Errorf("got review items %v, want an alert with the command", page.Items)
		}

		invitation, err := th.hq.Client.Users().Invite(t.Context(), th.user, false, false)
		must(t, err)
		_, secret, _ := strings.Cut(invitation.URL, "=")
		body := fmt.Sprintf(`{"invitation":%q,"password":%q}`, secret, resetPassword)
		newSiteBrowser(t, th.hq, "max@example.com").want(http.StatusCreated, "POST", "session", body)
		th.sync()
		th.wantPassword(resetPassword, true)
	})
}

// Nor does it bring back an authenticator app, so the password alone is enough until the user adds one.
func TestRevocation_LateSignOutLeavesNoAuthenticator(t *testing.T) {
	if testing.Short() {
		t.Skip("restarts nodes and hashes many passwords")
	}
	servertest.InVirtualTime(t, func(t *testing.T) {
		th := newTheft(t)
		must(t, th.hq.Client.Users().SetPassword(t.Context(), th.user, sitePassword))
		old, _ := newSiteBrowser(t, th.hq, "max@example.com").enrollTOTP()
		th.sync()
		th.wantPassword(sitePassword, false)
		th.partitioned(func(n *servertest.Node) { must(t, n.Client.Users().SignOut(t.Context(), th.user)) }, func(n *servertest.Node) {
			browser := newSiteBrowser(t, n, "max@example.com")
			browser.signIn(http.StatusCreated, nextCode(old))
			browser.addTOTP()
		})
		th.wantPassword(sitePassword, true)
		th.wantAlert()
	})
}

// Of two concurrent resets, the one at head office stands.
func TestRevocation_ConcurrentResets(t *testing.T) {
	if testing.Short() {
		t.Skip("restarts nodes and hashes many passwords")
	}
	servertest.InVirtualTime(t, func(t *testing.T) {
		th := newTheft(t)
		th.partitioned(func(n *servertest.Node) { must(t, n.Client.Users().SetPassword(t.Context(), th.user, thiefPassword)) },
			func(n *servertest.Node) { must(t, n.Client.Users().SetPassword(t.Context(), th.user, resetPassword)) })
		th.wantPassword(thiefPassword, false)
		th.wantPassword(resetPassword, true)
	})
}

// A password that a branch set does not gain the access that head office grants later, even if it was
// changed at a master in between.
func TestRevocation_PromotionVoidsBranchCredentials(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		th := newTheft(t)
		th.edit(th.hq, api.Fields{"roles": []string{"auditor"}})
		th.edit(th.hq, api.Fields{"roles": []string{"sales"}})
		th.sync()
		th.wantPassword(stolenPassword, true) // head office set it

		must(t, th.lisbon.Client.Users().SetPassword(t.Context(), th.user, stolenPassword))
		th.sync()
		th.changePassword(th.hq)
		th.edit(th.hq, api.Fields{"roles": []string{"sales", "billing"}})
		th.sync()
		th.wantPassword(thiefPassword, true) // these roles are limited to the site

		th.edit(th.hq, api.Fields{"roles": []string{"admin"}})
		th.sync()
		th.wantPassword(thiefPassword, false)
		th.wantAlert()
	})
}
