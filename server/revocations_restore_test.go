package server_test

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/queue"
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
		"node":            "number status",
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
		must(s.T, hq.Master().RemoveNode(ctx, "admin", stolen.ID))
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

func TestRestore_KeepsOptOuts(t *testing.T) {
	inStaffedSite(t, func(s *staffedSite) {
		hq := s.hq
		account := hq.Create(s, "account", api.Fields{"name": "Acme", "territory": "iberia"})
		for _, name := range []string{"out", "withdrawn", "back"} {
			s.ids[name] = hq.Create(s, "contact", api.Fields{"last_name": name, "email": name + "@example.org", "account": account})
		}
		given := time.Now()
		consent := hq.Create(s, "consent", api.Fields{"contact": s.ids["withdrawn"], "purpose": "news", "given": given})
		hq.WantCount(s, "contact", "consents != null", 1)
		snapshot := hq.SaveSnapshot(s)

		servertest.PassTime(time.Second)
		call := &app.Call{App: hq.App(), Caller: app.Caller{Actor: app.ClusterActor, Channel: app.System}, Consistency: app.Local}
		for _, address := range []string{"out@example.org", "unknown@example.org"} {
			must(s.T, channel.OptOut(s.Context(), call, address, crm.RecordRef{}))
		}
		hq.Patch(s, "consent", consent, api.Fields{"withdrawn": time.Now()})
		hq.Patch(s, "contact", s.ids["back"], api.Fields{"do_not_call": true})
		hq.Patch(s, "contact", s.ids["back"], api.Fields{"do_not_call": false})
		hq.Create(s, "suppression", api.Fields{"email": "bounced@example.org", "reason": "bounced"})
		s.remove("suppression", hq.Create(s, "suppression", api.Fields{"email": "removed@example.org"}))
		s.lisbon.Sync(s, hq)
		hash, err := json.Marshal(crm.RetainedOptOutID("unknown@example.org"))
		must(s.T, err)
		if all := strings.Join(s.statements(), ""); strings.Contains(all, "example.org") || strings.Contains(all, string(hash)) {
			s.Error("a statement, which every branch can read, has an address or its hash")
		}

		s.loseMaster(snapshot)
		s.awaitSwitch(s.lisbon)
		hq.Create(s, "contact", api.Fields{"last_name": "unknown", "email": "unknown@example.org", "account": account})
		hq.WantColumn(s, "contact", "has_opted_out_of_email == true", "last_name", "out", "unknown")
		hq.WantCount(s, "contact", "consents != null || do_not_call == true", 0)
		hq.WantColumn(s, "suppression", `reason == "bounced"`, "email", "bounced@example.org")
		hq.WantCount(s, "suppression", "", 1)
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

func TestRestore_KeepsChangedEmailAddresses(t *testing.T) {
	inStaffedSite(t, func(s *staffedSite) {
		rename := func(name, to string) { s.hq.Patch(s, "user", s.ids[name], api.Fields{"email": to + "@example.com"}) }
		for _, name := range []string{"ana", "rui", "eva", "left", "blocked"} {
			s.add(name, nil)
		}
		snapshot := s.hq.SaveSnapshot(s)
		s.offline(s.addLead)
		rename("mia", "typo")
		rename("mia", "maria")
		rename("ana", "reis")
		rename("rui", "ana")
		rename("left", "private")
		s.remove("user", s.ids["left"])
		rename("eva", "left")
		rename("blocked", "taken")
		s.lisbon.Sync(s, s.hq)
		s.addLead(s.signIn(s.lisbon, "maria", firstStaffPassword))
		s.lisbon.Sync(s, s.hq)
		if all := strings.Join(s.statements(), "\n"); strings.Contains(all, "private@") {
			s.Errorf("a statement has the address of a deleted user:\n%s", all)
		}
		s.lisbon.Disconnect(s)
		s.loseMaster(snapshot)
		s.add("taken", nil)
		s.lisbon.Reconnect(s)
		s.awaitSwitch(s.lisbon)
		for name, address := range map[string]string{"mia": "maria", "ana": "reis", "rui": "ana", "eva": "left", "taken": "taken"} {
			s.hq.WantColumn(s, "user", `email == "`+address+`@example.com"`, "name", name)
			s.wantSignIn(address, firstStaffPassword, true, s.hq, s.lisbon)
		}
		for _, address := range []string{"mia", "typo", "blocked"} {
			s.wantSignIn(address, firstStaffPassword, false, s.hq, s.lisbon)
		}
		s.hq.WantCount(s, "lead", "", 2) // resent under the old and the new address
	})
}

func TestRestore_KeepsIntegrationsRemoved(t *testing.T) {
	text := crm.TextValue
	secret, settings := text("hunter2"), text(`{"host":"internal.example"}`)
	webhook := func(name string) queue.Values {
		return queue.Values{crm.WebhookName: text(name), crm.WebhookURL: text("https://internal.example"), crm.WebhookSecret: secret}
	}
	plugin := func(name string) queue.Values {
		return queue.Values{crm.PluginName: text(name), crm.PluginManifest: text(`{"name":"` + name + `"}`),
			crm.PluginHash: text(strings.Repeat("a", 64)), crm.PluginSize: crm.IntegerValue(1), crm.PluginEnabled: crm.BoolValue(true)}
	}
	provider := queue.Values{crm.MailProviderSettings: settings, crm.MailProviderSecret: secret}
	noProvider := queue.Values{crm.MailProviderSettings: {}, crm.MailProviderSecret: {}}
	cases := []struct {
		entity crm.EntityID
		edits  []queue.Values // the first is in the backup; nil deletes the record
	}{
		{crm.EntityWebhook, []queue.Values{webhook("a"), {crm.WebhookSecret: {}}, nil}},
		{crm.EntityWebhook, []queue.Values{webhook("b"), {crm.WebhookDisabled: text("off")}}},
		{crm.EntityWebhook, []queue.Values{webhook("c"), {crm.WebhookDisabled: text("off")}, {crm.WebhookDisabled: {}}}},
		{crm.EntityPlugin, []queue.Values{plugin("a"), nil}},
		{crm.EntityPlugin, []queue.Values{plugin("b"), {crm.PluginEnabled: crm.BoolValue(false)}}},
		{crm.EntityMailbox, []queue.Values{{crm.MailboxAddress: text("a@example.com"), crm.MailboxSettings: settings}, nil}},
		{crm.EntityMailboxState, []queue.Values{{crm.MailboxSecret: secret}, {crm.MailboxSecret: {}}, nil}},
		{crm.EntityPhoneLine, []queue.Values{{crm.PhoneLineName: text("a"), crm.PhoneLineSettings: settings}, nil}},
		{crm.EntityMailProvider, []queue.Values{provider, noProvider}},
		{crm.EntityMailProvider, []queue.Values{provider, noProvider, provider}},
		{crm.EntityMirror, []queue.Values{{crm.MirrorSettings: settings, crm.MirrorPassword: secret}, {crm.MirrorSettings: {}, crm.MirrorPassword: {}}}},
	}
	inStaffedSite(t, func(s *staffedSite) {
		servertest.Eventually(s, s.hq.Keys().CheckCanEncrypt)
		system := func() *app.Call {
			return &app.Call{App: s.hq.App(), Caller: app.Caller{Actor: app.ClusterActor, Channel: app.System}, Consistency: app.Local}
		}
		var ids []crm.RecordID
		edit := func(i int, v queue.Values) {
			must(s.T, queue.Edit(s.Context(), system(), "test", func(rd *store.Reader, req *crm.Request) error {
				r, err := rd.Record(cases[i].entity, ids[i])
				switch {
				case r == nil:
					req.Ops = append(req.Ops, v.Op(crm.OpCreate, cases[i].entity, ids[i]))
				case v == nil:
					queue.Delete(rd, req, r)
				default:
					queue.Update(rd, req, r, v)
				}
				return err
			}))
		}
		for i, c := range cases {
			ids = append(ids, s.hq.App().NewID())
			edit(i, c.edits[0])
		}
		snapshot := s.hq.SaveSnapshot(s)
		for i, c := range cases {
			for _, v := range c.edits[1:] {
				edit(i, v)
			}
		}
		s.lisbon.Sync(s, s.hq)
		if all := strings.Join(s.statements(), "\n"); strings.Contains(all, "internal.example") {
			s.Errorf("a statement has a setting that only the masters may hold:\n%s", all)
		}
		s.loseMaster(snapshot)
		s.awaitSwitch(s.lisbon)
		must(s.T, queue.Read(s.Context(), system(), func(rd *store.Reader) error {
			for i, c := range cases {
				r, err := rd.Record(c.entity, ids[i])
				if must(s.T, err); r.Deleted != (c.edits[len(c.edits)-1] == nil) {
					s.Errorf("case %d: deleted is %t", i, r.Deleted)
				}
				want := queue.Values{}
				for _, v := range c.edits {
					maps.Copy(want, v)
				}
				for f, v := range want {
					if got := r.Value(f); !got.Equal(v) && (got.IsNull() || !v.Equal(secret)) {
						s.Errorf("case %d: field %d is %v, want %v", i, f, got, v)
					}
				}
			}
			return nil
		}))
	})
}

func TestRestore_PasswordAloneNeverReplacesAnAuthenticator(t *testing.T) {
	const ana = "ana@example.com"
	t.Run("a branch returns one statement", func(t *testing.T) {
		inStaffedSite(t, func(s *staffedSite) {
			s.lisbon.Stop()
			id := addSiteUser(s.T, s.hq, ana, "sales", "hq")
			newSiteBrowser(s.T, s.hq, ana).enrollTOTP()
			snapshot, known := s.hq.SaveSnapshot(s), len(s.statements())
			must(s.T, s.hq.Client.Users().SetPassword(s.Context(), id, secondStaffPassword))
			statements := s.statements()[known:]
			if len(statements) < 3 {
				s.Fatalf("got %q, want statements for the password, the authenticator app and the user", statements)
			}
			for one := range slices.Chunk(statements, 1) {
				s.loseMaster(snapshot)
				s.sendAsBranch(one)
				s.wantSignIn("ana", sitePassword, false, s.hq)
			}
		})
	})
	t.Run("a branch resends a password", func(t *testing.T) {
		inStaffedSite(t, func(s *staffedSite) {
			addSiteUser(s.T, s.hq, ana, "sales", "lisbon")
			atHQ, atBranch := newSiteBrowser(s.T, s.hq, ana), newSiteBrowser(s.T, s.lisbon, ana)
			key, _ := atHQ.enrollTOTP()
			snapshot := s.hq.SaveSnapshot(s)
			atBranch.signIn(http.StatusCreated, nextCode(key))
			atBranch.want(http.StatusCreated, "POST", "credentials", `{"kind":"password","password":"`+sitePassword+`"}`)
			s.lisbon.Sync(s, s.hq)
			atHQ.signIn(http.StatusCreated, nextCode(key))
			atHQ.addTOTP()
			s.lisbon.Sync(s, s.hq)
			s.loseMaster(snapshot)
			s.awaitSwitch(s.lisbon)
			s.wantSignIn("ana", sitePassword, false, s.hq, s.lisbon)
		})
	})
}

// A follower takes in the statements while another master is down, which then applies them from the log.
func TestRestore_RevocationsAtThreeMasters(t *testing.T) {
	inStaffedSite(t, func(s *staffedSite) {
		s.add("ana", nil)
		snapshot := s.hq.SaveSnapshot(s)
		s.hq.Patch(s, "user", s.ids["mia"], api.Fields{"active": false})
		s.hq.Patch(s, "user", s.ids["ana"], api.Fields{"active": false})
		s.lisbon.Sync(s, s.hq)
		s.lisbon.Stop()
		statements := s.statements()
		s.loseMaster(snapshot)
		masters := []*servertest.Node{s.hq, s.hq.Join(s, "hq", auth.RoleMaster), s.hq.Join(s, "hq", auth.RoleMaster)}
		servertest.Eventually(s, func() error {
			if health, err := s.hq.Master().Health(s.Context()); health.FailureTolerance != 1 {
				return errors.Join(errors.New("not all masters vote yet"), err)
			}
			return nil
		})
		masters[2].Stop()
		s.hq = masters[1]
		s.sendAsBranch(statements)
		s.hq.Patch(s, "user", s.ids["ana"], api.Fields{"active": true})
		want := s.statements()
		for _, m := range slices.Backward(masters) {
			m.Restart(s)
			servertest.Eventually(s, m.App().Ready)
		}
		s.lisbon.Restart(s) // returns the same statements
		s.awaitSwitch(s.lisbon)
		s.lisbon.WantColumn(s, "user", "active == false", "name", "mia")
		for _, s.hq = range masters {
			s.hq.CatchUp(s)
			s.hq.WantColumn(s, "user", "active == false", "name", "mia")
			s.hq.WantCount(s, "review", `code == "revoked_again"`, 1)
			if got := s.statements(); !slices.Equal(got, want) {
				s.Errorf("node %d has %q, want %q", s.hq.Identity().Node, got, want)
			}
		}
	})
}
