package server_test

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/nodeurl"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/servertest"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	publicHQ      = "https://crm.example.com"
	privateBranch = "https://lisbon.crm.internal"
)

func newPairWithURLs(t *testing.T) (hq, branch *servertest.Node) {
	t.Helper()
	hq = servertest.NewMaster(t, servertest.WithURL("https://CRM.example.com:443/"))
	_, err := hq.Client.Territories().Add(t.Context(), "iberia", "Iberia", 0)
	must(t, err)
	return hq, hq.AddBranch(t, "lisbon", "iberia", servertest.WithURL(privateBranch))
}

func wantInvitation(t *testing.T, at *servertest.Node, user, base string) (secret string) {
	t.Helper()
	invitation, err := at.Client.Users().Invite(t.Context(), user, false, false)
	secret, ok := strings.CutPrefix(invitation.URL, base+"/signin#invitation=")
	if !ok {
		t.Fatalf("got %q, %v, want a link to %s", invitation.URL, err, base)
	}
	return secret
}

func TestURL_InvitationLeadsWhereItWorks(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch := newPairWithURLs(t)
		admin, _ := hq.AddUser(t, "admin", "lisbon")
		wantInvitation(t, hq, admin, publicHQ)
		agent, _ := hq.AddUser(t, "service", "hq")
		wantInvitation(t, hq, agent, publicHQ)

		branch.Disconnect(t)
		seller, _ := hq.AddUser(t, "sales", "lisbon")
		login := map[string]string{"invitation": wantInvitation(t, hq, seller, privateBranch), "password": "ladder quartz violin"}
		accept := func() error { return branch.Client.Do(t.Context(), "POST", "/api/v1/session", login, nil) }
		if err := accept(); !strings.Contains(fmt.Sprint(err), "when the branch is online") {
			t.Errorf("at an offline branch: got %v", err)
		}
		branch.Reconnect(t)
		branch.Sync(t, hq)
		must(t, accept())
	})
}

func TestURL_InvitationNamesABranchThatHasNotJoined(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, _ := newPairWithURLs(t)
		_, err := hq.Client.Nodes().Add(t.Context(), api.NewNode{Site: "porto", City: "Porto"})
		must(t, err)
		for _, c := range []struct{ role, site, want string }{{"sales", "porto", "porto"}, {"admin", "porto", ""}, {"service", "hq", ""}} {
			user, _ := hq.AddUser(t, c.role, c.site)
			if got, err := hq.Client.Users().Invite(t.Context(), user, false, false); err != nil || got.WaitingBranch != c.want {
				t.Errorf("%s at %s: got %q, %v, want %q", c.role, c.site, got.WaitingBranch, err, c.want)
			}
		}
	})
}

func TestURL_CustomersGetNoPrivateLink(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch := newPairWithURLs(t)
		account := branch.Create(t, "account", api.Fields{"name": "Acme"})
		contact := branch.Create(t, "contact", api.Fields{"last_name": "Reis", "email": "reis@acme.example", "account": account})
		_, err := branch.Client.Customers().Invite(t.Context(), contact)
		servertest.WantCode(t, err, crm.CodeInvalid)

		server := api.MailServer{Server: "127.0.0.1:1", From: "crm@example.com"}
		_, err = hq.Client.Company().SetMailServer(t.Context(), api.MailServerInput{MailServer: server})
		must(t, err)
		branch.Sync(t, hq)
		if got, err := branch.Client.Customers().Invite(t.Context(), contact); got.URL != publicHQ+"/portal/" {
			t.Errorf("got %+v, %v, want the portal of head office", got, err)
		}
	})
}

func TestURL_OfABranchNeedsApproval(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch := newPairWithURLs(t)
		user, _ := hq.AddUser(t, "sales", "lisbon")
		approve := func(url string) error {
			return hq.Client.Nodes().Approve(t.Context(), branch.Identity().Node, api.NodeApproval{URL: url})
		}
		awaitProblem := func(want bool) {
			servertest.Eventually(t, func() error {
				s, err := branch.Status(t.Context())
				if slices.ContainsFunc(s.Problems, func(p api.NodeProblem) bool { return p.Code == "url_unapproved" }) != want {
					return fmt.Errorf("got problems %v", s.Problems)
				}
				return err
			})
		}
		const moved = "https://10.1.0.5"
		servertest.WantCode(t, approve(moved), crm.CodeNotFound)
		setURL(t, branch, publicHQ+":8443", hq)
		servertest.WantCode(t, approve(publicHQ+":8443"), crm.CodeInvalid)
		servertest.WantCode(t, approve(moved), crm.CodeGuard)

		setURL(t, branch, moved, hq)
		awaitProblem(true)
		branch.Create(t, "account", api.Fields{"name": "Still working"})
		wantInvitation(t, hq, user, privateBranch)
		wantInvitation(t, branch, user, privateBranch)
		must(t, approve(moved))
		wantInvitation(t, hq, user, moved)
		awaitProblem(false)
	})
}

func TestURL_LinksFollowAMaster(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch := newPairWithURLs(t)
		servertest.Eventually(t, hq.Keys().CheckCanEncrypt)
		registration := map[string]string{"client_id": "id", "client_secret": "secret"}
		must(t, hq.Client.Do(t.Context(), "PUT", "/api/v1/mail-providers/google", registration, nil))
		const moved = "https://new.example.com"
		setURL(t, hq, moved, branch)
		var providers api.Items[api.MailProvider]
		must(t, hq.Client.Do(t.Context(), "GET", "/api/v1/mail-providers", nil, &providers))
		urls, err := app.ReadURLs(t.Context(), branch.App())
		if urls.Public() != moved || providers.Items[0].RedirectURI != moved+api.MailRedirectPath {
			t.Errorf("got %s, %+v, %v, want links to %s", urls.Public(), providers, err, moved)
		}
	})
}

func inStaffedSiteWithURLs(t *testing.T, test func(*staffedSite)) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		s := &staffedSite{T: t, ids: map[string]string{}}
		s.hq, s.lisbon = newPairWithURLs(t)
		must(t, s.hire(s.hq.Client, "ana", nil))
		test(s)
	})
}

func (s *staffedSite) accepts(n *servertest.Node, secret string) bool {
	return s.session(n, api.Fields{"invitation": secret, "password": secondStaffPassword}) != nil
}

func TestURL_InvitationToABranchEndsWithAPromotion(t *testing.T) {
	for _, acceptedAt := range []string{"lisbon", "hq", "nowhere"} {
		t.Run(acceptedAt, func(t *testing.T) {
			inStaffedSiteWithURLs(t, func(s *staffedSite) {
				secret := wantInvitation(s.T, s.hq, s.ids["ana"], privateBranch)
				if n := map[string]*servertest.Node{"lisbon": s.lisbon, "hq": s.hq}[acceptedAt]; n != nil {
					s.accepts(n, secret)
					s.lisbon.Sync(s, s.hq)
					s.wantSignIn("ana", secondStaffPassword, true, s.hq, s.lisbon)
				}
				must(s.T, s.edit(s.hq.Client, "ana", api.Fields{"roles": []string{"admin"}}))
				s.wantSignIn("ana", secondStaffPassword, false, s.hq)
				if s.accepts(s.hq, secret) {
					s.Error("the branch can accept the invitation of an admin")
				}
			})
		})
	}
}

func TestURL_InvitationAvoidsTheBranchDuringBreakGlass(t *testing.T) {
	inStaffedSiteWithURLs(t, func(s *staffedSite) {
		request := api.BreakGlassRequest{Role: "admin", Reason: "Outage"}
		grant, err := s.hq.ClientOf(s.T, s.ids["ana"]).BreakGlass().Request(s.Context(), request, servertest.WaitCommitted)
		must(s.T, err)
		_, err = s.hq.Client.BreakGlass().Update(s.Context(), grant.Item.ID, "approve", servertest.WaitCommitted)
		must(s.T, err)
		wantInvitation(s.T, s.hq, s.ids["ana"], publicHQ)
	})
}

func TestURL_ResetLeadsToTheNodeThatMadeIt(t *testing.T) {
	inStaffedSiteWithURLs(t, func(s *staffedSite) {
		reset := func(at *servertest.Node, base string) {
			s.lisbon.Sync(s, s.hq)
			got, err := at.Client.Users().Invite(s.Context(), s.ids["ana"], true, false)
			if secret, ok := strings.CutPrefix(got.URL, base+"/signin#invitation="); !ok || !s.accepts(at, secret) {
				s.Fatalf("got %q, %v, want a working link to %s", got.URL, err, base)
			}
		}
		reset(s.lisbon, privateBranch)
		reset(s.hq, publicHQ)
		must(s.T, s.edit(s.hq.Client, "ana", api.Fields{"roles": []string{"admin"}}))
		s.wantSignIn("ana", secondStaffPassword, true, s.hq)
	})
}

func TestURL_InvitationGivesASiteManagerNoAccess(t *testing.T) {
	inStaffedSiteWithURLs(t, func(s *staffedSite) {
		must(s.T, s.delegate("billing"))
		s.add("mia", api.Fields{"roles": []string{"manager"}})
		mia := s.signIn(s.hq, "mia", firstStaffPassword)
		wantInvitation(s.T, s.hq, s.ids["ana"], privateBranch)
		_, err := mia.Users().Invite(s.Context(), s.ids["ana"], false, false)
		servertest.WantCode(s.T, err, crm.CodeForbidden)
		servertest.WantCode(s.T, mia.Users().SetPassword(s.Context(), s.ids["ana"], firstStaffPassword), crm.CodeForbidden)
	})
}

func TestURL_OfAStolenBranchIsBlocked(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch := newPairWithURLs(t)
		nodes, ctx := hq.Client.Nodes(), t.Context()
		servertest.Eventually(t, hq.Keys().CheckCanEncrypt)
		_, err := nodes.Remove(ctx, branch.Identity().Node, api.NodeRemoval{Force: true})
		must(t, err)
		earlier := addNode(t, hq, api.NewNode{Site: "lisbon", URL: privateBranch})
		for range 2 {
			_, err = nodes.Remove(ctx, branch.Identity().Node, api.NodeRemoval{Stolen: true})
			must(t, err)
		}
		wantRefusal(t, joinError(t, servertest.Settings(t), earlier.Token), crm.CodeInvalid, "stolen")
		for _, role := range crm.JoinRoles {
			_, err = nodes.Add(ctx, api.NewNode{Site: "lisbon", Role: role, URL: privateBranch + ":8443"})
			wantRefusal(t, err, crm.CodeInvalid, "stolen")
		}
		next := hq.Join(t, "lisbon", auth.RoleReplica, servertest.WithURL("https://lisbon2.crm.internal"))
		setURL(t, next, privateBranch, hq)
		wantRefusal(t, nodes.Approve(ctx, next.Identity().Node, api.NodeApproval{URL: privateBranch}), crm.CodeInvalid, "stolen")

		_, err = hq.Backend().Read(ctx, app.Local, func(rd *store.Reader) error {
			after := func(days int) error {
				records := rd.Scan(rd.Schema().EntityByID(crm.EntityNode))
				return nodeurl.CheckNotStolen(privateBranch, records, hq.App().Now().AddDate(0, 0, days))
			}
			wantRefusal(t, after(729), crm.CodeInvalid, "stolen")
			return after(731)
		})
		must(t, err)
	})
}

// resolvingLocally makes every host name lead to the machine of the test.
func resolvingLocally(s *config.Settings, env *config.Env) {
	host, _, _ := net.SplitHostPort(s.Listen.HTTP)
	local := func(addr string) string {
		_, port, _ := net.SplitHostPort(addr)
		return net.JoinHostPort(host, port)
	}
	dial, listen := env.Dial, env.Listen
	env.Dial = func(ctx context.Context, addr string) (net.Conn, error) { return dial(ctx, local(addr)) }
	env.Listen = func(addr string) (net.Listener, error) { return listen(local(addr)) }
}

// withRaftAtURL sets a URL, from which the Raft address follows.
func withRaftAtURL(url string) servertest.Option {
	return func(s *config.Settings, env *config.Env) {
		_, port, _ := net.SplitHostPort(s.Listen.Raft)
		s.URL, s.Listen.Raft = url, ":"+port
		resolvingLocally(s, env)
	}
}

func TestURL_OfAMasterChangesWithoutItsRaftAddress(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		first := servertest.InitMaster(t, withRaftAtURL("https://hq1.internal"))
		second := first.Join(t, "hq", auth.RoleMaster, withRaftAtURL("https://hq2.internal"))
		servertest.Eventually(t, func() error {
			if peers, err := first.Master().ListPeers(t.Context()); len(peers) != 2 || peers[1].Suffrage != peers[0].Suffrage {
				return fmt.Errorf("got %+v, %v, want two voters", peers, err)
			}
			return nil
		})
		for i, n := range []*servertest.Node{first, second} {
			url, raft := fmt.Sprintf("https://new%d.internal", i), n.Settings.Advertised().Raft
			n.Restart(t, servertest.WithURL(url))
			servertest.Eventually(t, func() error {
				if nodes, err := first.Client.Nodes().List(t.Context()); err != nil || nodes[i].URL != url || nodes[i].Raft != raft {
					return fmt.Errorf("got %+v, %v, want %s and %s", nodes, err, url, raft)
				}
				return nil
			})
		}
	})
}

func TestURL_LinksAvoidAMasterThatIsDown(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		masters := servertest.NewTrio(t)
		masterURLs := []string{publicHQ, "https://crm2.example.com", "https://crm3.example.com"}
		for i, url := range masterURLs {
			masters.Nodes[i].Stop()
			masters.Settings[i].URL = url
			masters.Start(i)
		}
		first := masters.Nodes[0]
		_, err := first.Client.Territories().Add(t.Context(), "iberia", "Iberia", 0)
		must(t, err)
		branch := first.AddBranch(t, "lisbon", "iberia", servertest.WithURL(privateBranch))
		masters.Kill(0)
		for _, n := range []*servertest.Node{masters.Nodes[1], branch} {
			servertest.Eventually(t, func() error {
				urls, err := app.ReadURLs(t.Context(), n.App())
				if !slices.Contains(masterURLs[1:], urls.Public()) || urls.ForSite("hq") != urls.Public() {
					return fmt.Errorf("%s links to %s and %s", urls.Node, urls.Public(), urls.ForSite("hq"))
				}
				return err
			})
		}
	})
}
