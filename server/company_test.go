package server_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/company"
	"github.com/tradepost-crm/tradepost/app/outgoing"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/servertest"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/test/smtpsink"
)

func TestCompany_ChangeIsAtomic(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		m, ctx := servertest.NewMaster(t), t.Context()
		state := func() string {
			brand, brandErr := company.ReadBrand(ctx, m.App())
			sites, _, siteErr := m.Client.Records().Page(ctx, "site", client.Query{Filter: `name == "hq"`})
			schema, err := m.Client.Schema().Get(ctx)
			must(t, errors.Join(brandErr, siteErr, err))
			return fmt.Sprint(brand.Name, " ", sites.Items[0].Text("time_zone"), " ", schema.Entity("exchange_rate").Field("base").Default)
		}
		before := state()
		valid := api.CompanyChange{Letterhead: api.Fields{"name": "Harbor"}, Currency: "GBP", Country: "GB", TimeZone: "Europe/London", Language: "en"}
		for name, change := range map[string]func(*api.CompanyChange){
			"no name":   func(c *api.CompanyChange) { c.Letterhead = nil },
			"logo":      func(c *api.CompanyChange) { c.Letterhead = api.Fields{"name": "Harbor", "logo": "<svg/>"} },
			"currency":  func(c *api.CompanyChange) { c.Currency = "pounds" },
			"country":   func(c *api.CompanyChange) { c.Country = "Atlantis" },
			"time zone": func(c *api.CompanyChange) { c.TimeZone = "Mars/Olympus" },
			"language":  func(c *api.CompanyChange) { c.Language = "not a language" },
		} {
			in := valid
			change(&in)
			if _, err := m.Client.Company().Change(ctx, in); err == nil || state() != before {
				t.Fatalf("%s: got %q and error %v, want an error and no change", name, state(), err)
			}
		}
		for _, valid.Letterhead["name"] = range []string{"Harbor", "Renamed"} {
			_, err := m.Client.Company().Change(ctx, valid)
			if want := fmt.Sprint(valid.Letterhead["name"], " Europe/London GBP"); err != nil || state() != want {
				t.Errorf("got %q, %v, want %q", state(), err, want)
			}
		}
	})
}

func TestMailServer(t *testing.T) {
	sink := smtpsink.New(t, nil, false, func(user, password string) bool { return user == "crm" && password == "s3cret" })
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch := newPair(t)
		servertest.Eventually(t, branch.Keys().CheckCanEncrypt)
		ctx := t.Context()
		hq.Create(t, "letterhead", api.Fields{"name": "Harbor Tools"})
		in := api.MailServerInput{TestTo: "ana@example.com"}
		in.Server, in.From, in.User, in.Password = sink.Addr, "sales@example.com", "crm", "s3cret"
		save := func() {
			t.Helper()
			_, err := hq.Client.Company().SetMailServer(ctx, in)
			must(t, err)
			awaitBranch(t, hq, branch)
		}
		wantEmail := func(link string) {
			t.Helper()
			if m := sink.Next(t); m.Header.Get("From") != `"Harbor Tools" <sales@example.com>` || !strings.Contains(m.Text, link+"\n") {
				t.Errorf("got %+v, want the company's name and %s", m, link)
			}
		}
		save()
		wantEmail(hq.Client.BaseURL)
		for want, change := range map[string]func(*api.MailServerInput){
			"check the username and the password": func(in *api.MailServerInput) { in.Password = "guess" },
			"connection refused":                  func(in *api.MailServerInput) { in.Server = "127.0.0.1:1" },
			"enter the password":                  func(in *api.MailServerInput) { in.Server, in.Password = "127.0.0.1:1", "" },
			"public address":                      func(in *api.MailServerInput) { in.Server = "169.254.169.254:80" },
			"not a server address":                func(in *api.MailServerInput) { in.Server = "smtp://example.com" },
			"no such person":                      func(in *api.MailServerInput) { in.TestTo = "nobody@example.com" },
			"not an email address":                func(in *api.MailServerInput) { in.From = "sales" },
			"PEM":                                 func(in *api.MailServerInput) { in.DKIMSelector, in.DKIMKey = "crm", "/etc/passwd" },
		} {
			bad := in
			change(&bad)
			if _, err := hq.Client.Company().SetMailServer(ctx, bad); !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("got %v, want %q", err, want)
			}
		}
		send := func(n *servertest.Node) error {
			return (outgoing.Notice{Kind: mail.SignIn, To: app.Recipient{Email: "rui@example.com"}, Path: "/portal"}).SendNow(ctx, n.App())
		}
		must(t, send(hq))
		wantEmail(hq.Client.BaseURL + "/portal")

		in.Password, in.TestTo = "", ""
		for _, in.Branches = range []bool{true, false} {
			save()
			if err := send(branch); (err == nil) != in.Branches {
				t.Fatalf("branches=%v: got %v", in.Branches, err)
			} else if err == nil {
				wantEmail(branch.Client.BaseURL + "/portal")
			}
			if got := storedMailPasswords(t, branch); (got != "") != in.Branches || strings.Contains(got+storedMailPasswords(t, hq), "s3cret") {
				t.Errorf("branches=%v: the branch has %q", in.Branches, got)
			}
		}
		_, err := hq.Client.Company().RemoveMailServer(ctx)
		if must(t, err); crm.CodeOf(send(hq)) != mail.CodeUnavailable || storedMailPasswords(t, hq) != "" {
			t.Error("the mail server or its password was not removed")
		}
	})
}

func storedMailPasswords(t *testing.T, n *servertest.Node) (raw string) {
	_, err := n.Backend().Read(t.Context(), app.Local, func(rd *store.Reader) error {
		for _, e := range []crm.EntityID{crm.EntityMailServer, crm.EntityMailSecrets} {
			for rec, err := range rd.Scan(rd.Schema().EntityByID(e)) {
				if err != nil {
					return err
				}
				raw += string(rec.Value(crm.MailServerPassword).Encrypted())
			}
		}
		return nil
	})
	must(t, err)
	return raw
}

func TestPortalColor_ReachesEveryNode(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch := newPair(t)
		id := hq.Create(t, "letterhead", api.Fields{"name": "Harbor Tools", "portal_color": "#1864ab"})
		_, err := hq.Client.Records().Patch(t.Context(), "letterhead", id, "", api.Fields{"portal_color": "red;}"}, 0)
		servertest.WantCode(t, err, crm.CodeInvalid)
		branch.Sync(t, hq)
		if brand, err := company.ReadBrand(t.Context(), branch.App()); brand.Color != "#1864ab" {
			t.Errorf("got %+v, %v", brand, err)
		}
	})
}

func TestMailServer_SendsNoLinkToAnUnknownAddress(t *testing.T) {
	sink := smtpsink.New(t, nil, false, nil)
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch := newPairWithURLs(t)
		hq.SetMailServer(t, sink.Addr, "crm@example.com")
		branch.Sync(t, hq)
		for listen, proxy := range map[string]bool{"0.0.0.0:8400": false, "[::]:8400": false, ":8400": false, "10.0.0.1:8400": true} {
			s := config.Settings{Listen: config.Addresses{HTTP: listen}, BehindProxy: proxy}
			a := app.New(app.Config{Node: branch.Backend(), Self: branch.Identity().Node, URL: s.NodeURL, Mail: branch.App().Env().Mail})
			to := app.Recipient{Email: "rui@example.com"}
			signIn := outgoing.Notice{Kind: mail.SignIn, To: to, Path: "/portal"}
			wantRefusal(t, signIn.SendNow(t.Context(), a), mail.CodeUnavailable, "--url")
			must(t, (outgoing.Notice{Kind: mail.PasswordReset, To: to, Path: "/signin"}).SendNow(t.Context(), a))
			if text := sink.Next(t).Text; !strings.Contains(text, publicHQ+"/signin") {
				t.Errorf("%s: got %q, want a link to head office", listen, text)
			}
		}
	})
}
