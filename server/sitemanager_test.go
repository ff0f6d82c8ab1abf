package server_test

import (
	"bytes"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"net/http/cookiejar"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

const (
	firstStaffPassword  = "heron maple socket four"
	secondStaffPassword = "badger quartz violin five"
)

// A staffedSite is a master and the branch lisbon, to which sales and billing are delegated, with the manager mia.
type staffedSite struct {
	*testing.T
	hq, lisbon *servertest.Node
	ids        map[string]string // by the user's name
}

func inStaffedSite(t *testing.T, test func(*staffedSite)) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		s := &staffedSite{T: t, ids: map[string]string{}}
		s.hq, s.lisbon = servertest.NewPair(t)
		must(t, s.delegate("sales", "billing"))
		s.add("mia", api.Fields{"roles": []string{"manager"}})
		test(s)
	})
}

func (s *staffedSite) delegate(roles ...string) error {
	settings := api.SiteSettings{DelegatedRoles: new(append([]string{}, roles...))}
	_, err := s.hq.Client.Sites().Update(s.Context(), "lisbon", api.SiteChange{SiteSettings: settings}, 0)
	return err
}

func (s *staffedSite) hire(by *client.Client, name string, other api.Fields) error {
	fields := api.Fields{"name": name, "email": name + "@example.com", "site": "lisbon", "roles": []string{"sales"}}
	maps.Copy(fields, other)
	out, err := by.Records().Create(s.Context(), "user", fields, 0)
	if err == nil {
		s.ids[name] = out.Item.ID
	}
	return err
}

// add creates a user with firstStaffPassword at head office.
func (s *staffedSite) add(name string, other api.Fields) {
	s.Helper()
	must(s.T, s.hire(s.hq.Client, name, other))
	must(s.T, s.hq.Client.Users().SetPassword(s.Context(), s.ids[name], firstStaffPassword))
}

func (s *staffedSite) edit(by *client.Client, name string, fields api.Fields) error {
	_, err := by.Records().Patch(s.Context(), "user", s.ids[name], "", fields, 0)
	return err
}

func (s *staffedSite) post(c *client.Client, path string, fields api.Fields) bool {
	body, err := json.Marshal(fields)
	must(s.T, err)
	response, err := c.HTTP.Post(c.BaseURL+"/api/v1/"+path, "application/json", bytes.NewReader(body))
	must(s.T, err)
	must(s.T, response.Body.Close())
	if response.StatusCode != http.StatusCreated && response.StatusCode != http.StatusUnauthorized {
		s.Fatalf("POST %s: %s", path, response.Status)
	}
	return response.StatusCode == http.StatusCreated
}

// session returns a client with a new session, or nil if the node refuses the credentials.
func (s *staffedSite) session(n *servertest.Node, credentials api.Fields) *client.Client {
	jar, err := cookiejar.New(nil)
	must(s.T, err)
	c := &client.Client{BaseURL: n.Client.BaseURL, HTTP: &http.Client{Jar: jar, Transport: n.Client.HTTP.Transport}}
	if !s.post(c, "session", credentials) {
		return nil
	}
	return c
}

func (s *staffedSite) signIn(n *servertest.Node, name, password string) *client.Client {
	return s.session(n, api.Fields{"email": name + "@example.com", "password": password})
}

func (s *staffedSite) wantSignIn(name, password string, want bool, nodes ...*servertest.Node) {
	s.Helper()
	for _, n := range nodes {
		if got := s.signIn(n, name, password) != nil; got != want {
			s.Errorf("%s signs in at %s with %q: %v, want %v", name, n.Identity().Site, password, got, want)
		}
	}
}

// invite has the user set secondStaffPassword at the branch, and returns their session.
func (s *staffedSite) invite(by *client.Client, name string, reset bool) *client.Client {
	s.Helper()
	invitation, err := by.Users().Invite(s.Context(), s.ids[name], reset, false)
	must(s.T, err)
	_, secret, _ := strings.Cut(invitation.URL, "=")
	return s.session(s.lisbon, api.Fields{"invitation": secret, "password": secondStaffPassword})
}

// offline calls fn with the manager's session while the branch is disconnected, and then syncs.
func (s *staffedSite) offline(fn func(mia *client.Client)) {
	s.lisbon.Sync(s, s.hq)
	s.lisbon.Disconnect(s)
	fn(s.signIn(s.lisbon, "mia", firstStaffPassword))
	s.lisbon.Reconnect(s)
	s.lisbon.Sync(s, s.hq)
}

func (s *staffedSite) addLead(by *client.Client) {
	s.Helper()
	_, err := by.Records().Create(s.Context(), "lead", api.Fields{"last_name": "Osprey"}, 0)
	must(s.T, err)
}

func (s *staffedSite) wantRoles(name, want string) {
	s.Helper()
	const roles crm.FieldID = 28
	if got := strings.Join(s.hq.Record(s, "user", s.ids[name]).Value(roles).Set(), ","); got != want {
		s.Errorf("%s has the roles %q, want %q", name, got, want)
	}
}

func TestSiteManager_ManagesUsersOffline(t *testing.T) {
	inStaffedSite(t, func(s *staffedSite) {
		s.add("ana", nil)
		s.add("rui", nil)
		s.offline(func(mia *client.Client) {
			must(s.T, s.hire(mia, "eva", nil))
			s.addLead(s.invite(mia, "eva", false))
			s.invite(mia, "ana", true)
			must(s.T, s.edit(mia, "ana", api.Fields{"roles": []string{"billing"}}))
			s.addLead(s.signIn(s.lisbon, "rui", firstStaffPassword))
			must(s.T, s.edit(mia, "rui", api.Fields{"active": false}))
			s.wantSignIn("rui", firstStaffPassword, false, s.lisbon)
			held, err := mia.Users().Work(s.Context(), s.ids["rui"], s.ids["eva"])
			must(s.T, err)
			job, err := mia.MassUpdates().Start(s.Context(), held[0].Updates[0])
			for err == nil && job.State.Active() {
				job, err = mia.Jobs().Await(s.Context(), job.ID, time.Second)
			}
			must(s.T, err)
			if got, err := mia.Users().Delegation(s.Context()); err != nil || len(got.Users) != 3 || len(got.Roles) != 2 {
				s.Errorf("got the delegation %+v, %v", got, err)
			}
		})
		s.wantSignIn("eva", secondStaffPassword, true, s.hq, s.lisbon)
		s.wantSignIn("ana", secondStaffPassword, true, s.hq, s.lisbon)
		s.wantSignIn("ana", firstStaffPassword, false, s.hq, s.lisbon)
		s.wantSignIn("rui", firstStaffPassword, false, s.hq)
		s.wantRoles("ana", "billing")
		s.hq.WantCount(s, "lead", `owner == "`+s.ids["eva"]+`"`, 2)
		s.hq.WantCount(s, "review", `code == "user_changed_at_site"`, 4)
		s.hq.WantCount(s, "review", `kind in ["rejected", "parked"]`, 0)
		page, _, err := s.signIn(s.hq, "mia", firstStaffPassword).Records().Page(s.Context(), "review", client.Query{Filter: `kind == "alert"`})
		if err != nil || len(page.Items) > 0 {
			s.Errorf("the manager sees the alerts %v, %v", page.Items, err)
		}
	})
}

func TestSiteManager_StaysWithinTheSite(t *testing.T) {
	inStaffedSite(t, func(s *staffedSite) {
		ctx := s.Context()
		for _, role := range []string{"admin", "manager", "auditor", "data_protection", "customer", "unknown"} {
			servertest.WantCode(s, s.delegate(role), crm.CodeInvalid)
		}
		must(s.T, s.delegate("sales", "service", "billing", "shipping"))
		s.hq.Patch(s, "permission", catalog.PermissionID("service", "*").String(), api.Fields{"read": "all"})
		s.hq.Create(s, "team", api.Fields{"name": "Global"})
		protected := map[string]api.Fields{
			"admin": {"roles": []string{"admin"}}, "peer": {"roles": []string{"manager"}}, "widened": {"roles": []string{"service"}},
			"remote": {"site": "hq", "team": "Global"}, "teammate": {"team": "Global"}, "visitor": {"signin_sites": []string{"hq"}},
			"boss": nil, "sharer": nil, "demoted": nil,
		}
		for name, fields := range protected {
			s.add(name, fields)
		}
		for _, name := range []string{"ana", "owner", "inactive", "deleted"} {
			s.add(name, nil)
		}
		account := s.hq.Create(s, "account", api.Fields{"name": "Far", "territory": "headoffice", "owner": s.ids["owner"]})
		s.hq.Create(s, "share", api.Fields{"entity": "account", "record": account, "user": s.ids["sharer"]})
		s.hq.Patch(s, "user", s.ids["remote"], api.Fields{"owner": s.ids["boss"]})
		s.hq.Patch(s, "user", s.ids["demoted"], api.Fields{"roles": nil})
		s.hq.Patch(s, "user", s.ids["inactive"], api.Fields{"active": false})
		s.remove("user", s.ids["deleted"])
		s.lisbon.Sync(s, s.hq)
		for _, n := range []*servertest.Node{s.lisbon, s.hq} {
			mia, ana := s.signIn(n, "mia", firstStaffPassword), s.signIn(n, "ana", firstStaffPassword)
			attempts := map[string]error{
				"hire as a clerk":     s.hire(ana, "x", nil),
				"hire an admin":       s.hire(mia, "x", api.Fields{"roles": []string{"admin"}}),
				"hire a widened role": s.hire(mia, "x", api.Fields{"roles": []string{"service"}}),
				"hire without a site": s.hire(mia, "x", api.Fields{"site": nil}),
				"hire into a team":    s.hire(mia, "x", api.Fields{"team": "Global"}),
				"hire a deleted user": s.hire(mia, "deleted", nil),
				"reactivate":          s.edit(mia, "inactive", api.Fields{"active": true}),
				"change an address":   s.edit(mia, "ana", api.Fields{"email": "x@example.com"}),
				"change own roles":    s.edit(mia, "mia", api.Fields{"roles": []string{"manager", "billing"}}),
			}
			for name := range protected {
				attempts["reset "+name] = mia.Users().SetPassword(ctx, s.ids[name], secondStaffPassword)
				attempts["deactivate "+name] = s.edit(mia, name, api.Fields{"active": false})
				attempts["change "+name] = s.edit(mia, name, api.Fields{"roles": []string{"billing"}})
			}
			for name, err := range attempts {
				if crm.CodeOf(err) != crm.CodeForbidden {
					s.Errorf("%s at %s: got %v", name, n.Identity().Site, err)
				}
			}
		}
		s.offline(func(mia *client.Client) { s.invite(mia, "owner", false) }) // only the masters know what this user owns
		s.wantSignIn("owner", secondStaffPassword, false, s.hq, s.lisbon)

		// A password that the manager knows gives nothing beyond the site, even if it was set at a master.
		mia := s.signIn(s.hq, "mia", firstStaffPassword)
		must(s.T, mia.Users().SetPassword(ctx, s.ids["ana"], secondStaffPassword))
		request, err := s.signIn(s.hq, "ana", secondStaffPassword).Records().Create(ctx, "break_glass", api.Fields{
			"user": "ana@example.com", "role": "auditor", "reason": "month end", "until": time.Now().Add(10 * time.Minute),
		}, 0)
		must(s.T, err)
		_, err = mia.Records().Patch(ctx, "break_glass", request.Item.ID, "", api.Fields{"approved_by": "mia@example.com"}, 0)
		servertest.WantCode(s, err, crm.CodeForbidden)
		s.hq.Patch(s, "user", s.ids["ana"], api.Fields{"roles": []string{"admin"}})
		s.wantSignIn("ana", secondStaffPassword, false, s.hq)
	})
}

func (s *staffedSite) remove(entity, id string) {
	s.Helper()
	_, err := s.hq.Client.Records().Delete(s.Context(), entity, id, "", 0)
	must(s.T, err)
}

func TestSiteManager_MastersCheckAgain(t *testing.T) {
	inStaffedSite(t, func(s *staffedSite) {
		s.add("ana", nil)
		s.add("rui", nil)
		s.offline(func(mia *client.Client) { // head office adds the same colleague, and changes the same roles
			must(s.T, s.hire(mia, "eva", nil))
			s.addLead(s.invite(mia, "eva", false))
			s.add("eva", nil)
			must(s.T, s.edit(mia, "ana", api.Fields{"roles": []string{"sales", "billing"}}))
			s.hq.Patch(s, "user", s.ids["ana"], api.Fields{"roles": []string{"billing"}})
		})
		s.wantSignIn("eva", secondStaffPassword, false, s.hq, s.lisbon)
		s.hq.WantCount(s, "lead", `owner == "`+s.ids["eva"]+`"`, 1)
		s.wantRoles("ana", "billing")

		s.offline(func(mia *client.Client) {
			must(s.T, s.delegate())
			must(s.T, s.hire(mia, "ivo", nil))
			s.addLead(s.invite(mia, "ivo", false))
			must(s.T, s.edit(mia, "rui", api.Fields{"active": false}))
		})
		s.wantSignIn("ivo", secondStaffPassword, false, s.hq, s.lisbon)
		s.wantSignIn("rui", firstStaffPassword, false, s.hq, s.lisbon)
		s.hq.WantCount(s, "review", `entity == "lead" && actor == "ivo@example.com"`, 1)
		s.offline(func(mia *client.Client) { servertest.WantCode(s, s.hire(mia, "x", nil), crm.CodeForbidden) })

		must(s.T, s.delegate("sales", "billing"))
		s.offline(func(mia *client.Client) {
			s.hq.Patch(s, "user", s.ids["mia"], api.Fields{"active": false})
			s.invite(mia, "ana", true)
		})
		s.wantSignIn("ana", secondStaffPassword, false, s.hq, s.lisbon)
		s.wantSignIn("ana", firstStaffPassword, true, s.hq, s.lisbon)
	})
}

func TestSiteManager_ColleagueAddedAtBothEnds(t *testing.T) {
	inStaffedSite(t, func(s *staffedSite) {
		var eva *client.Client
		s.offline(func(mia *client.Client) {
			must(s.T, s.hire(mia, "eva", api.Fields{"roles": []string{"sales", "billing"}}))
			eva = s.invite(mia, "eva", false)
			owner := s.ids["eva"]
			account := s.lisbon.Create(s, "account", api.Fields{"name": "Acme", "owner": owner})
			_, err := eva.Records().Create(s.Context(), "lead", api.Fields{"last_name": "Osprey", "owner": owner}, 0)
			must(s.T, err)
			_, err = eva.Records().Create(s.Context(), "invoice", api.Fields{"account": account, "invoice_date": "2026-12-01", "owner": owner}, 0)
			must(s.T, err)
			must(s.T, s.edit(mia, "eva", api.Fields{"roles": []string{"billing"}}))
			s.add("eva", nil)

			s.add("ivo", nil)
			time.Sleep(time.Minute) // virtual time; the later value of "active" wins
			must(s.T, s.hire(mia, "ivo", nil))
			must(s.T, s.edit(mia, "ivo", api.Fields{"active": false}))
		})
		for _, n := range []*servertest.Node{s.hq, s.lisbon} {
			n.WantCount(s, "user", `email == "eva@example.com"`, 1)
			n.WantCount(s, "account", `owner == "`+s.ids["eva"]+`"`, 1)
			n.WantCount(s, "lead", `owner == "`+s.ids["eva"]+`"`, 1)
		}
		s.wantRoles("eva", "sales")
		s.wantSignIn("eva", firstStaffPassword, true, s.hq, s.lisbon)
		s.wantSignIn("eva", secondStaffPassword, false, s.hq, s.lisbon)
		_, _, err := eva.Records().Page(s.Context(), "lead", client.Query{})
		servertest.WantCode(s, err, crm.CodeUnauthorized)
		s.wantSignIn("ivo", firstStaffPassword, false, s.hq, s.lisbon)
		// The first user is not in billing, so the invoice needs a decision. Nothing else does.
		s.hq.WantColumn(s, "review", `kind in ["rejected", "parked"]`, "entity", "invoice")
		s.hq.WantCount(s, "review", `kind == "alert" && message.contains("also been added elsewhere")`, 2)
		mia := s.signIn(s.lisbon, "mia", firstStaffPassword)
		notices, err := mia.Reviews().Page(s.Context(), client.ReviewQuery{Kind: crm.KindNotice})
		if err != nil || len(notices.Items) != 2 {
			s.Errorf("the site manager got %+v, %v, want a notice for each user", notices, err)
		}
	})
}

// A thief who set a manager's password at the branch must not turn it into one that head office trusts.
func TestSiteManager_OwnResetStaysSetAtBranch(t *testing.T) {
	inStaffedSite(t, func(s *staffedSite) {
		s.offline(func(mia *client.Client) {
			must(s.T, mia.Users().SetPassword(s.Context(), s.ids["mia"], secondStaffPassword))
		})
		for _, by := range []*client.Client{s.signIn(s.hq, "mia", secondStaffPassword), s.hq.Client} {
			must(s.T, by.Users().SetPassword(s.Context(), s.ids["mia"], firstStaffPassword))
			if got, want := crm.GenerationOf(s.hq.Record(s, "user", s.ids["mia"])).SetAtBranch, by != s.hq.Client; got != want {
				s.Errorf("SetAtBranch is %v, want %v", got, want)
			}
		}
	})
}

func TestSiteManager_RemovesAccessAfterTheLeaseExpired(t *testing.T) {
	inStaffedSite(t, func(s *staffedSite) {
		s.add("rui", nil)
		addSiteUser(s.T, s.hq, "eva@example.com", "sales", "lisbon")
		_, recoveryCodes := newSiteBrowser(s.T, s.hq, "eva@example.com").enrollTOTP()
		servertest.PassTime(time.Minute) // the branch gets a lease
		s.lisbon.Disconnect(s)
		s.lisbon.AgeLease(31 * 24 * time.Hour)
		mia := s.signIn(s.lisbon, "mia", firstStaffPassword)
		servertest.WantCode(s, s.edit(mia, "rui", api.Fields{"active": false, "roles": []string{"billing"}}), crm.CodeLeaseExpired)
		must(s.T, s.lisbon.Client.Users().SignOut(s.Context(), s.ids["rui"]))
		must(s.T, s.edit(mia, "rui", api.Fields{"active": false}))
		s.wantSignIn("rui", firstStaffPassword, false, s.lisbon)
		for _, code := range recoveryCodes[:2] { // read-only, then locked
			newSiteBrowser(s.T, s.lisbon, "eva@example.com").signIn(http.StatusCreated, code)
			newSiteBrowser(s.T, s.lisbon, "eva@example.com").signIn(http.StatusUnauthorized, code)
			s.lisbon.AgeLease(31 * 24 * time.Hour)
		}
		s.lisbon.Reconnect(s)
		s.lisbon.Sync(s, s.hq)
		s.wantSignIn("rui", firstStaffPassword, false, s.hq)
	})
}

func TestDeactivatedUser_SeesTheReason(t *testing.T) {
	inStaffedSite(t, func(s *staffedSite) {
		s.add("rui", nil)
		s.offline(func(mia *client.Client) {
			rui := s.lisbon.ClientOf(s, s.ids["rui"])
			must(s.T, s.edit(mia, "rui", api.Fields{"active": false}))
			_, _, err := rui.Records().Page(s.Context(), "payment", client.Query{})
			servertest.WantCode(s, err, crm.CodeUnauthorized)
		})
	})
}

func TestRemovedNode_ServesOnlyItsOperator(t *testing.T) {
	inStaffedSite(t, func(s *staffedSite) {
		ctx := s.Context()
		servertest.PassTime(time.Minute) // the branch gets a lease
		s.lisbon.Disconnect(s)
		mia := s.signIn(s.lisbon, "mia", firstStaffPassword)
		s.addLead(mia)
		must(s.T, s.lisbon.Replica().MarkRemoved())

		_, _, err := mia.Records().Page(ctx, "lead", client.Query{})
		servertest.WantCode(s, err, crm.CodeRemoved)
		newSiteBrowser(s.T, s.lisbon, "mia@example.com").signIn(http.StatusForbidden, "")
		var status api.Status
		must(s.T, mia.Diagnostics().Status(ctx, &status))
		if status.Lease != nil || len(status.Problems) != 1 || status.Problems[0].Code != crm.CodeRemoved {
			s.Errorf("got the lease %+v and the problems %+v", status.Lease, status.Problems)
		}
		resp, err := http.Get(s.lisbon.Client.BaseURL + "/signin")
		must(s.T, err)
		defer resp.Body.Close()
		if page, err := io.ReadAll(resp.Body); !bytes.Contains(page, []byte(">Head office has removed this server")) {
			s.Errorf("the sign-in page does not explain the removal: %s, %v", resp.Status, err)
		}
		if outbox, err := s.lisbon.Client.Diagnostics().Outbox(ctx); err != nil || len(outbox) == 0 {
			s.Errorf("the operator got the outbox %v, %v", outbox, err)
		}
	})
}
