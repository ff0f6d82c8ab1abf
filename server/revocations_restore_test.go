package server_test

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/revocation"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/peer"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/recovery"
	"github.com/tradepost-crm/tradepost/server/servertest"
	"github.com/tradepost-crm/tradepost/store"
)

// loseMaster deletes the master's database and restores the snapshot.
func (s *staffedSite) loseMaster(snapshot string) {
	s.hq.Stop()
	must(s.T, os.Remove(s.hq.Settings.Path("master.db")))
	s.restore(snapshot)
}

func (s *staffedSite) restore(snapshot string) {
	s.hq.Stop()
	_, err := recovery.Restore(s.Context(), s.hq.Settings, snapshot, servertest.Env())
	must(s.T, err)
	s.hq.Restart(s)
}

func (s *staffedSite) awaitSwitch(n *servertest.Node) {
	s.Helper()
	marker := s.hq.Create(s, "account", api.Fields{"name": "Marker", "territory": "iberia"})
	servertest.Eventually(s, func() error {
		_, _, err := n.Client.Records().Get(s.Context(), "account", marker, client.ReadOptions{})
		return err
	})
	n.Sync(s, s.hq)
}

func (s *staffedSite) statements() (list []string) {
	_, err := s.hq.Backend().Read(s.Context(), app.Local, func(r *store.Reader) (err error) {
		list, err = revocation.StatementsAfter(r.Scan(r.Schema().EntityByID(crm.EntityRevocation)), 0)
		return err
	})
	must(s.T, err)
	return list
}

// sendAsBranch sends statements to the master with the branch's certificate.
func (s *staffedSite) sendAsBranch(statements []string) {
	ca, err := auth.LoadCACert(s.lisbon.Settings.Dir)
	must(s.T, err)
	cert, err := auth.LoadNodeCert(s.lisbon.Settings.Dir, ca)
	must(s.T, err)
	tls := auth.ClientTLS(cert, ca, time.Now, auth.ExpectMaster, auth.ALPNRevoke)
	must(s.T, peer.Exchange(s.Context(), s.hq.Env.Dial, s.hq.Settings.Listen.Sync, tls, func(c *peer.Stream) error {
		must(s.T, json.NewEncoder(c).Encode(statements))
		_, err := io.ReadFull(c, make([]byte, 1))
		return err
	}))
}

// accessOf returns the values that control access at a node, as lines of text.
func (s *staffedSite) accessOf(n *servertest.Node) map[string]bool {
	lines := map[string]bool{}
	for entity, fields := range map[string]string{
		"user":            "email active site roles team signin_sites",
		"service_account": "name active roles token_hash until addresses",
		"permission":      "role entity read edit hidden require_mfa",
		"site":            "name territories signin_for delegated_roles",
		"node":            "number status stolen",
		"contact":         "last_name portal",
		"share":           "record",
	} {
		for r, err := range n.Client.Records().List(s.Context(), entity, client.Query{}) {
			must(s.T, err)
			line := []string{entity}
			for name := range strings.FieldsSeq(fields) {
				line = append(line, name+"="+r.Text(name))
			}
			lines[strings.Join(line, " ")] = true
		}
	}
	return lines
}

func TestRestore_KeepsEveryKindOfRevocation(t *testing.T) {
	inStaffedSite(t, func(s *staffedSite) {
		ctx, hq := s.Context(), s.hq
		porto, stolen := hq.AddBranch(s, "porto", "iberia"), hq.AddPusher(s, "hq")
		changeSite := func(change api.SiteChange, signInFor ...string) {
			change.SignInFor = new(append([]string{}, signInFor...))
			_, err := hq.Client.Sites().Update(ctx, "porto", change, 0)
			must(s.T, err)
		}
		_, err := hq.Client.Territories().Add(ctx, "north", "North", 0)
		must(s.T, err)
		changeSite(api.SiteChange{Grant: []string{"north"}}, "lisbon")
		hq.Create(s, "team", api.Fields{"name": "Global"})
		for _, name := range []string{"inactive", "deleted", "reset", "changed", "out", "moved", "back"} {
			s.add(name, nil)
		}
		s.add("demoted", api.Fields{"roles": []string{"admin", "sales"}, "team": "Global", "signin_sites": []string{"porto"}})
		for _, name := range []string{"a", "b", "c"} {
			s.ids[name] = hq.Create(s, "service_account", api.Fields{
				"name": name, "roles": []string{"sales", "billing"}, "token_hash": name, "until": time.Now().AddDate(0, 1, 0),
			})
		}
		account := hq.Create(s, "account", api.Fields{"name": "Acme", "territory": "iberia"})
		contact := hq.Create(s, "contact", api.Fields{"last_name": "Reis", "email": "reis@example.org", "account": account, "portal": true})
		share := hq.Create(s, "share", api.Fields{"entity": "account", "record": account, "user": s.ids["back"]})
		token := hq.ClientOf(s, s.ids["out"])
		snapshot := hq.SaveSnapshot(s)
		porto.Sync(s, hq)
		porto.Disconnect(s) // it learns everything from what lisbon has seen

		hq.Patch(s, "user", s.ids["inactive"], api.Fields{"active": false})
		hq.Patch(s, "user", s.ids["back"], api.Fields{"active": false})
		hq.Patch(s, "user", s.ids["back"], api.Fields{"active": true})
		hq.Patch(s, "user", s.ids["moved"], api.Fields{"site": "porto"})
		hq.Patch(s, "user", s.ids["demoted"], api.Fields{"roles": []string{"sales"}, "team": nil, "signin_sites": nil})
		s.remove("user", s.ids["deleted"])
		must(s.T, hq.Client.Users().SetPassword(ctx, s.ids["reset"], secondStaffPassword))
		must(s.T, hq.Client.Users().SignOut(ctx, s.ids["out"]))
		s.post(s.signIn(hq, "changed", firstStaffPassword), "credentials", api.Fields{"kind": "password", "password": secondStaffPassword})
		s.remove("service_account", s.ids["a"])
		hq.Patch(s, "service_account", s.ids["b"], api.Fields{"active": false, "roles": []string{"sales"}})
		hq.Patch(s, "service_account", s.ids["c"], api.Fields{
			"token_hash": "d", "addresses": []string{"10.0.0.0/8"}, "until": time.Now().Add(time.Hour),
		})
		hq.Patch(s, "permission", catalog.PermissionID("billing", "account").String(),
			api.Fields{"edit": "own", "hidden": []string{"phone"}, "require_mfa": true})
		hq.Create(s, "permission", api.Fields{"role": "sales", "entity": "invoice", "read": "none", "edit": "none"})
		for p, err := range hq.Client.Records().List(ctx, "permission", client.Query{Filter: `role == "service"`}) {
			must(s.T, err)
			s.remove("permission", p.ID)
		}
		hq.Patch(s, "contact", contact, api.Fields{"portal": false})
		s.remove("share", share)
		changeSite(api.SiteChange{Revoke: []string{"north"}})
		must(s.T, s.delegate("sales"))
		must(s.T, hq.Client.Nodes().ReportStolen(ctx, stolen.ID))
		s.lisbon.Sync(s, hq)
		want := s.accessOf(hq)

		for range 2 {
			s.loseMaster(snapshot)
			s.awaitSwitch(s.lisbon)
			porto.Reconnect(s)
			s.awaitSwitch(porto)
			for _, n := range []*servertest.Node{hq, s.lisbon, porto} {
				got := s.accessOf(n)
				for line := range got {
					if !want[line] {
						s.Errorf("%s has %s", n.Identity().Site, line)
					}
				}
				if len(got) != len(want) {
					s.Errorf("%s has %d records, want %d", n.Identity().Site, len(got), len(want))
				}
			}
			for _, name := range []string{"inactive", "deleted", "reset", "changed"} {
				s.wantSignIn(name, firstStaffPassword, false, hq, s.lisbon)
			}
			s.wantSignIn("back", firstStaffPassword, true, hq, s.lisbon)
			s.wantSignIn("out", firstStaffPassword, true, hq, s.lisbon)
			if _, _, err := token.Records().Get(ctx, "account", account, client.ReadOptions{}); err == nil {
				s.Error("a token from before the sign-out works")
			}
			hq.WantCount(s, "review", `code == "revoked_again"`, 1)
		}
	})
}

func TestRestore_RefusesForgedAndReplayedRevocations(t *testing.T) {
	inStaffedSite(t, func(s *staffedSite) {
		setActive := func(name string, active bool) { s.hq.Patch(s, "user", s.ids[name], api.Fields{"active": active}) }
		for _, name := range []string{"before", "after", "late"} {
			s.add(name, nil)
		}
		s.lisbon.Stop()
		setActive("before", false)
		kept := s.statements()
		setActive("before", true)
		snapshot := s.hq.SaveSnapshot(s)
		setActive("after", false)
		setActive("late", false)
		for _, statement := range s.statements() {
			kept = append(kept, statement, strings.ReplaceAll(statement, s.ids["after"], s.ids["mia"]))
		}
		s.loseMaster(snapshot)
		setActive("late", false)
		setActive("late", true)
		s.sendAsBranch(kept)
		s.hq.WantColumn(s, "user", "active == false", "name", "after")
		setActive("after", true)
		s.sendAsBranch(kept)
		s.hq.WantCount(s, "user", "active == false", 0)
		s.loseMaster(s.hq.SaveSnapshot(s))
		s.sendAsBranch(kept)
		s.hq.WantCount(s, "user", "active == false", 0)
	})
}

func TestRestore_RevocationsAndResentEdits(t *testing.T) {
	inStaffedSite(t, func(s *staffedSite) {
		s.add("ana", nil)
		s.add("rui", nil)
		snapshot := s.hq.SaveSnapshot(s)
		s.offline(func(mia *client.Client) {
			must(s.T, s.hire(mia, "eva", nil))
			must(s.T, s.edit(mia, "rui", api.Fields{"roles": []string{"sales", "billing"}}))
			ana := s.signIn(s.lisbon, "ana", firstStaffPassword)
			s.post(ana, "credentials", api.Fields{"kind": "password", "password": secondStaffPassword})
			must(s.T, s.edit(mia, "ana", api.Fields{"roles": []string{"billing"}}))
		})
		s.hq.Patch(s, "user", s.ids["eva"], api.Fields{"active": false})
		s.hq.Patch(s, "user", s.ids["rui"], api.Fields{"roles": []string{"sales"}})
		s.lisbon.Sync(s, s.hq)
		s.loseMaster(snapshot)
		s.awaitSwitch(s.lisbon)
		s.hq.WantColumn(s, "user", "active == false", "name", "eva")
		s.wantRoles("rui", "sales")
		s.wantRoles("ana", "billing")
		s.wantSignIn("ana", firstStaffPassword, false, s.hq, s.lisbon)
		s.wantSignIn("ana", secondStaffPassword, true, s.hq, s.lisbon)
	})
}

func TestRestore_RevocationSeenByOneNode(t *testing.T) {
	dismiss := func(s *staffedSite) { s.hq.Patch(s, "user", s.ids["mia"], api.Fields{"active": false}) }
	for name, run := range map[string]func(*staffedSite){
		"the replaced master": func(s *staffedSite) {
			s.lisbon.Stop()
			snapshot := s.hq.SaveSnapshot(s)
			dismiss(s)
			s.restore(snapshot)
		},
		"a branch that joined after the backup": func(s *staffedSite) {
			s.lisbon.Stop()
			snapshot := s.hq.SaveSnapshot(s)
			dismiss(s)
			s.hq.AddBranch(s, "porto", "iberia")
			s.loseMaster(snapshot)
			s.hq.AwaitRecords(s, "review", 0)
		},
		"a branch behind a relay": func(s *staffedSite) {
			relay := s.hq.AddRelay(s)
			settings := api.SiteSettings{SignInFor: &[]string{"lisbon"}}
			_, err := s.hq.Client.Sites().Update(s.Context(), "madrid", api.SiteChange{SiteSettings: settings}, 0)
			must(s.T, err)
			awaitBranch(s.T, s.hq, relay)
			relay.Sync(s, s.hq)
			snapshot := s.hq.SaveSnapshot(s)
			relay.Stop()
			dismiss(s)
			s.lisbon.Sync(s, s.hq)
			s.lisbon.Stop()
			s.loseMaster(snapshot)
			relay.Restart(s)
			s.awaitSwitch(relay)
			s.wantSignIn("mia", firstStaffPassword, true, s.hq)
			s.lisbon.Restart(s, func(_ *config.Settings, env *config.Env) {
				env.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
					if addr == s.hq.Settings.Listen.Sync {
						return nil, errors.New("no route to the master")
					}
					return servertest.Env().Dial(ctx, addr)
				}
			})
			s.awaitSwitch(s.lisbon)
			s.wantSignIn("mia", firstStaffPassword, false, s.lisbon, relay)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inStaffedSite(t, func(s *staffedSite) {
				run(s)
				s.wantSignIn("mia", firstStaffPassword, false, s.hq)
			})
		})
	}
}
