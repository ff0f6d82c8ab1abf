package server_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/nodeclock"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// A clockTrial has a master and a branch, each with a system clock that can be set.
type clockTrial struct {
	*testing.T
	hq, branch *servertest.Node
	truth      *servertest.Clock
	clocks     map[*servertest.Node]*servertest.Clock
	created    map[string]time.Time // the true time of each saved account
}

func runClockTrial(t *testing.T, test func(*clockTrial)) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		c := &clockTrial{T: t, clocks: map[*servertest.Node]*servertest.Clock{}, created: map[string]time.Time{}}
		c.truth = servertest.NewClock(time.Date(2027, 3, 1, 12, 0, 0, 0, time.UTC))
		c.hq, c.branch = servertest.NewPair(t, servertest.WithClock(c.truth))
		servertest.PassTime(15 * time.Second) // for a lease that the branch can extend
		test(c)
	})
}

func (c *clockTrial) wrongTimes() []time.Time {
	now := c.truth.Now()
	return []time.Time{time.Unix(0, 0), time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC), now.AddDate(0, 0, 100), now.AddDate(20, 0, 0)}
}

func (c *clockTrial) boot(n *servertest.Node, at time.Time) {
	c.clocks[n] = servertest.NewClock(at)
	n.Restart(c, servertest.WithClock(c.clocks[n]), func(_ *config.Settings, env *config.Env) {
		env.Monotonic, env.MaxBackoff = time.Now, time.Second
	})
}

func (c *clockTrial) setClock(n *servertest.Node, to time.Time) {
	c.clocks[n].Advance(to.Sub(c.clocks[n].Now()))
}

func (c *clockTrial) save(n *servertest.Node) {
	c.Helper()
	c.created[n.Create(c, "account", api.Fields{"name": fmt.Sprint("Customer ", len(c.created))})] = c.truth.Now()
}

// wantWarning checks the status and the sign-in page.
func (c *clockTrial) wantWarning(n *servertest.Node, want bool) {
	c.Helper()
	var s api.Status
	must(c, n.Client.Diagnostics().Status(c.Context(), &s))
	inStatus := slices.ContainsFunc(s.Problems, func(p api.NodeProblem) bool { return p.Code == "clock_wrong" })
	onPage := strings.Contains(c.request(http.DefaultClient, "GET", n.Client.BaseURL+"/signin", ""), `"alert">The date or time`)
	if inStatus != want || onPage != want {
		c.Fatalf("at %v: warning in the status: %t, on the sign-in page: %t; want %t", n.Env.Now(), inStatus, onPage, want)
	}
}

func (c *clockTrial) request(browser *http.Client, method, url, body string) string {
	c.Helper()
	r, err := http.NewRequestWithContext(c.Context(), method, url, strings.NewReader(body))
	must(c, err)
	resp, err := browser.Do(r)
	must(c, err)
	text, err := io.ReadAll(resp.Body)
	if must(c, errors.Join(err, resp.Body.Close())); resp.StatusCode >= 300 {
		c.Fatalf("%s %s: %s", method, url, text)
	}
	return string(text)
}

// wantNothingLost checks that head office has every account with its true time, and that the audit logs have true times.
func (c *clockTrial) wantNothingLost() {
	c.Helper()
	c.branch.Sync(c, c.hq)
	for id, want := range c.created {
		if got := c.hq.Record(c, "account", id).Value(crm.FieldCreatedAt).Time(); got.Sub(want).Abs() > 5*time.Second {
			c.Errorf("the account from %v is dated %v", want, got)
		}
	}
	for n := range c.clocks {
		for entry, err := range audit.Read(n.Settings.DataPath("audit"), audit.Query{}) {
			if must(c, err); c.truth.Now().Sub(entry.Time).Abs() > time.Hour {
				c.Errorf("the audit entry %q is dated %v", entry.Action, entry.Time)
			}
		}
	}
	c.Logf("head office has all %d edits", len(c.created))
}

// The test follows "If the server's clock is wrong" in the user guide, as a salesperson.
func TestWrongClock_OfflineBranchRecovers(t *testing.T) {
	runClockTrial(t, func(c *clockTrial) {
		ctx, branch := c.Context(), c.branch
		must(c, c.hq.Client.Users().SetPassword(ctx, branch.AddSalesUser(c, c.hq, "ana@example.com"), "gravel umbrella sonata"))
		branch.Sync(c, c.hq)
		branch.Disconnect(c)
		callHeadOffice := func() string {
			s, err := branch.Status(ctx)
			must(c, err)
			out, err := c.hq.Client.Leases().ExtensionCode(ctx, s.Node, api.ExtensionCodeRequest{LeaseID: s.Lease.ID, Days: 7}, "Ana called")
			must(c, err)
			return out.Code
		}
		code := callHeadOffice()
		for _, goWrong := range []func(*servertest.Node, time.Time){c.boot, c.setClock} {
			for _, wrong := range c.wrongTimes() {
				c.save(branch)
				goWrong(branch, wrong)
				c.wantWarning(branch, true)
				jar, err := cookiejar.New(nil)
				must(c, err)
				ana, url := &http.Client{Jar: jar}, branch.Client.BaseURL+"/api/v1"
				c.request(ana, "POST", url+"/session", `{"email":"ana@example.com","password":"gravel umbrella sonata"}`)
				isAhead := wrong.After(c.truth.Now())
				if !isAhead {
					c.save(branch)
				}
				c.setClock(branch, c.truth.Now())
				c.wantWarning(branch, false)
				if isAhead {
					_, err := branch.Client.Leases().Extend(ctx, code)
					if state, _ := branch.LeaseState(); crm.CodeOf(err) != auth.CodeExtensionUsed || state != auth.LeaseLocked {
						c.Fatalf("after %v, an earlier code gives %v and the lease is %v; want it locked", wrong, err, state)
					}
					code = callHeadOffice()
					c.request(ana, "POST", url+"/status/lease/extend", `{"code":"`+code+`"}`)
				}
			}
		}
		branch.Restart(c)
		if _, left := branch.LeaseState(); left < 29*24*time.Hour || left > 30*24*time.Hour {
			c.Errorf("%v of the lease is left, want nearly 30 days", left)
		}
		c.save(branch)
		branch.Reconnect(c)
		c.wantNothingLost()
	})
}

func TestWrongClock_OnlineNodesKeepWorking(t *testing.T) {
	runClockTrial(t, func(c *clockTrial) {
		contact := c.hq.Create(c, "contact", api.Fields{"last_name": "Silva"})
		c.hq.Create(c, "retention_rule", api.Fields{"name": "Old", "entity": "contact", "months": 1, "action": "delete", "active": true})
		for _, n := range []*servertest.Node{c.branch, c.hq} {
			for _, wrong := range c.wrongTimes() {
				c.save(c.branch)
				if n.Stop(); n == c.branch {
					servertest.PassTime(10 * time.Second) // which the branch learns from the master
				}
				c.boot(n, wrong)
				c.branch.Sync(c, c.hq)
				c.wantWarning(n, true)
				c.save(n)
				servertest.PassTime(5 * time.Second) // for the master's jobs
				c.setClock(n, c.truth.Now())
				c.wantWarning(n, false)
				c.save(n)
			}
		}
		c.wantNothingLost()
		if c.hq.Record(c, "contact", contact).Erased() {
			c.Error("the retention rule erased a new contact")
		}
	})
}

// edit changes an account, and lets enough time pass for the nodes to notice a change of their clocks.
func (c *clockTrial) edit(n *servertest.Node, id string, fields api.Fields) {
	n.Patch(c, "account", id, fields)
	servertest.PassTime(11 * time.Second)
}

func (c *clockTrial) wantLaterEditsWon(ids ...string) {
	c.Helper()
	c.branch.Reconnect(c)
	c.branch.Sync(c, c.hq)
	for i, id := range ids {
		item, _, err := c.hq.Client.Records().Get(c.Context(), "account", id, client.ReadOptions{})
		if must(c, err); item.Text(field.Name) != "later" || item.Text(field.Description) != "later" {
			c.Errorf("account %d has the name %q and the description %q", i, item.Text(field.Name), item.Text(field.Description))
		}
	}
}

func TestWrongClock_DoesNotWinConflicts(t *testing.T) {
	const day = 24 * time.Hour
	for name, tt := range map[string]struct {
		ahead, syncAfter time.Duration
		correct          func(*clockTrial, *servertest.Node, time.Time)
	}{
		"OneHour":           {time.Hour, 2 * time.Hour, (*clockTrial).setClock},
		"ThreeDays":         {3 * day, 0, (*clockTrial).setClock},
		"CorrectedWhileOff": {3 * day, 4 * day, (*clockTrial).boot},
		"Implausible":       {20 * day, 0, (*clockTrial).setClock},
	} {
		t.Run(name, func(t *testing.T) {
			runClockTrial(t, func(c *clockTrial) {
				var ids []string
				for _, name := range []string{"Before", "During", "After"} {
					ids = append(ids, c.branch.Create(c, "account", api.Fields{"name": name}))
				}
				conflict := func(id string) {
					c.edit(c.hq, id, api.Fields{"name": "earlier"})
					c.edit(c.branch, id, api.Fields{"name": "later", "description": "earlier"})
					c.edit(c.hq, id, api.Fields{"description": "later"})
				}
				c.branch.Sync(c, c.hq)
				c.branch.Disconnect(c)
				conflict(ids[0])
				c.boot(c.branch, c.truth.Now().Add(tt.ahead))
				conflict(ids[1])
				tt.correct(c, c.branch, c.truth.Now())
				conflict(ids[2])
				c.truth.Advance(tt.syncAfter)
				c.boot(c.branch, c.truth.Now())
				c.wantLaterEditsWon(ids...)
			})
		})
	}
}

func TestWrongClock_LongDowntimeIsConfirmed(t *testing.T) {
	runClockTrial(t, func(c *clockTrial) {
		_, sales := c.hq.AddUser(c, "sales", "hq")
		c.branch.Stop()
		c.hq.Stop()
		c.truth.Advance(100 * 24 * time.Hour)
		c.boot(c.hq, c.truth.Now())
		if err := sales.Diagnostics().ConfirmClock(c.Context(), c.truth.Now()); crm.CodeOf(err) != crm.CodeForbidden {
			c.Errorf("a salesperson confirms the master's clock: %v", err)
		}
		if err := c.hq.Client.Diagnostics().ConfirmClock(c.Context(), c.truth.Now().Add(time.Hour)); crm.CodeOf(err) != crm.CodeInvalid {
			c.Errorf("a device with another time confirms the clock: %v", err)
		}
		c.wantWarning(c.hq, true)
		c.hq.ConfirmClock(c)
		c.wantWarning(c.hq, false)
		c.boot(c.branch, c.truth.Now())
		c.branch.Sync(c, c.hq)
		c.wantWarning(c.branch, false)
	})
}

func TestWrongClock_MasterTakesTimeFromOtherMaster(t *testing.T) {
	runClockTrial(t, func(c *clockTrial) {
		second := c.hq.Join(c, "hq", auth.RoleMaster)
		second.CatchUp(c)
		second.Stop()
		servertest.PassTime(10 * time.Second)
		c.boot(second, time.Unix(0, 0))
		servertest.Eventually(c, func() error {
			if behind := c.truth.Now().Sub(second.App().Now()); behind.Abs() > 2*time.Second {
				return fmt.Errorf("the master is behind by %v", behind)
			}
			return nil
		})
		c.wantWarning(second, true)
	})
}

func TestWrongClock_HolidayNeedsNoConfirmation(t *testing.T) {
	runClockTrial(t, func(c *clockTrial) {
		const holiday = 20 * 24 * time.Hour
		c.hq.Stop() // while the branch keeps working
		c.truth.Advance(holiday)
		c.save(c.branch)
		c.hq.Restart(c)
		c.wantNothingLost()
		c.wantWarning(c.hq, false)

		c.branch.Stop()
		c.hq.Stop()
		c.truth.Advance(holiday)
		c.hq.Restart(c)
		c.wantWarning(c.hq, true)
		c.branch.Restart(c)
		servertest.PassTime(30 * time.Second)
		c.wantWarning(c.hq, false)
		c.wantWarning(c.branch, false)
		c.save(c.branch)
		c.wantNothingLost()

		c.branch.Disconnect(c)
		c.branch.Stop()
		c.truth.Advance(holiday)
		c.branch.Restart(c)
		for _, browser := range []string{"127.0.0.1:5000", "192.0.2.7:5000"} {
			c.wantWarning(c.branch, true)
			body := fmt.Sprintf(`{"automatic":true,"time":%q}`, c.truth.Now().Format(time.RFC3339))
			r := httptest.NewRequestWithContext(c.Context(), "POST", "/api/v1/status/clock/confirm", strings.NewReader(body))
			r.RemoteAddr = browser
			r.Header.Set("Authorization", "Bearer "+c.branch.Client.Token)
			c.branch.HTTP().ServeHTTP(httptest.NewRecorder(), r)
		}
		c.wantWarning(c.branch, false)
	})
}

func TestWrongClock_LeaderDoesNotWinConflicts(t *testing.T) {
	runClockTrial(t, func(c *clockTrial) {
		id := c.branch.Create(c, "account", api.Fields{"name": "Harbor"})
		c.branch.Sync(c, c.hq)
		c.branch.Disconnect(c)
		c.boot(c.hq, c.truth.Now().AddDate(0, 0, 3))
		c.edit(c.hq, id, api.Fields{"name": "earlier"})
		c.boot(c.hq, c.truth.Now())
		c.edit(c.branch, id, api.Fields{"name": "later", "description": "earlier"})
		c.edit(c.hq, id, api.Fields{"description": "later"})
		c.wantLaterEditsWon(id)
	})
}

func TestWrongClock_EarlierTimeRestartsTheNode(t *testing.T) {
	runClockTrial(t, func(c *clockTrial) {
		c.branch.Stop()
		c.hq.Stop()
		c.truth.Advance(20 * 24 * time.Hour)
		c.boot(c.branch, c.truth.Now())
		c.branch.ConfirmClock(c) // by mistake
		c.branch.Stop()
		c.truth.Advance(-20 * 24 * time.Hour)
		c.hq.Restart(c)

		env := c.branch.Env
		env.Now, env.Restartable = c.truth.Now, func(context.Context) error { return nil }
		for _, want := range []error{server.ErrRestart, nil} {
			n, err := server.Open(c.branch.Settings, env)
			must(c, err)
			ctx, cancel := context.WithCancel(c.Context())
			timer := time.AfterFunc(time.Minute, cancel)
			if err := errors.Join(n.Run(ctx), n.Close()); !errors.Is(err, want) {
				c.Errorf("the branch stopped with %v, want %v", err, want)
			}
			timer.Stop()
		}
	})
}

func TestWrongClock_AtSetup(t *testing.T) {
	for _, days := range []int{-2500, 100} {
		runClockTrial(t, func(c *clockTrial) {
			c.branch.Stop()
			c.hq.Stop()
			c.truth.Advance(time.Duration(-days) * 24 * time.Hour)
			for _, n := range []*servertest.Node{c.hq, c.branch} {
				c.boot(n, c.truth.Now())
				n.ConfirmClock(c)
				n.Restart(c)
			}
			if days < 0 {
				approveEnrollment(c.T, c.hq, c.branch)
			}
			c.branch.Sync(c, c.hq)
			porto := c.hq.AddBranch(c, "porto", "iberia")
			for _, n := range []*servertest.Node{c.hq, c.branch, porto} {
				c.wantWarning(n, false)
				servertest.Eventually(c, n.Keys().CheckCanEncrypt)
				awaitNationalID(c.T, c.hq, n.Create(c, "contact", api.Fields{"last_name": "Silva", "national_id": "A-1"}), "A-1")
			}
		})
	}
}

func (c *clockTrial) wantTrueTime(n *servertest.Node) {
	c.Helper()
	if d := n.App().Now().Sub(c.truth.Now()); d.Abs() > 2*time.Second {
		c.Fatalf("with the system clock at %v, the node is ahead by %v", n.Env.Now(), d)
	}
}

func TestWrongClock_OnlineBranchUsesMastersTime(t *testing.T) {
	runClockTrial(t, func(c *clockTrial) {
		relay := c.hq.AddRelay(c)
		c.branch.Sync(c, c.hq)
		c.branch.Restart(c, reachingOnly(relay))
		for _, hours := range []time.Duration{72, 3, -150_000} {
			c.boot(relay, c.truth.Now().Add(hours*time.Hour))
			c.boot(c.branch, time.Unix(0, 0))
			servertest.PassTime(70 * time.Second)
			relay.Restart(c)
			c.wantWarning(relay, true)
			c.wantTrueTime(relay)
			c.wantTrueTime(c.branch)
		}
		c.setClock(relay, c.truth.Now())
		c.wantWarning(relay, false)

		c.hq.Stop() // a master that only estimates must not change a clock that is right
		relay.Stop()
		c.truth.Advance(14 * time.Hour)
		c.boot(c.hq, time.Unix(0, 0))
		c.boot(relay, c.truth.Now())
		servertest.PassTime(10 * time.Second)
		c.wantTrueTime(relay)
	})
}

func TestWrongClock_ExpiredCertificateAsksForApproval(t *testing.T) {
	runClockTrial(t, func(c *clockTrial) {
		c.branch.Stop()
		c.truth.Advance(540 * 24 * time.Hour)
		awaitFreshCert(c.T, c.hq)
		c.boot(c.branch, time.Unix(0, 0))
		code := awaitEnrollmentCode(c.T, c.hq, c.branch)
		must(c, c.hq.Client.Nodes().Approve(c.Context(), c.branch.Identity().Node, api.NodeApproval{Code: code}))
		c.branch.Sync(c, c.hq)
		c.wantTrueTime(c.branch)
	})
}

func TestWrongClock_UserGivesTheTime(t *testing.T) {
	runClockTrial(t, func(c *clockTrial) {
		ctx, branch, url := c.Context(), c.branch, c.branch.Client.BaseURL+"/api/v1"
		addSiteUser(c.T, c.hq, "ana@example.com", "manager", "lisbon") // whose password unlocks the branch
		branch.Sync(c, c.hq)
		jar, err := cookiejar.New(nil)
		must(c, err)
		ana := &http.Client{Jar: jar}
		const password = `"email":"ana@example.com","password":"` + sitePassword + `"`
		c.request(ana, "POST", url+"/session", "{"+password+"}")
		var app struct{ Secret auth.TOTP }
		must(c, json.Unmarshal([]byte(c.request(ana, "POST", url+"/credentials/begin", `{"kind":"totp"}`)), &app))
		c.request(ana, "POST", url+"/credentials", fmt.Sprintf(`{"kind":"totp","code":%q}`, app.Secret.Code(c.truth.Now())))
		branch.Sync(c, c.hq)
		awaitSealed(c.T, branch, 1)
		branch.Disconnect(c)
		signsIn := func(at time.Time) bool {
			body := fmt.Sprintf(`{%s,"code":%q,"device_time":%q}`, password, app.Secret.Code(at), at.Format(time.RFC3339))
			resp, err := ana.Post(url+"/session", "application/json", strings.NewReader(body))
			must(c, err)
			must(c, resp.Body.Close())
			return resp.StatusCode == http.StatusCreated
		}
		powerCut := func(n *servertest.Node, d time.Duration) {
			servertest.PassTime(time.Second)
			n.Stop()
			c.truth.Advance(d)
			c.boot(n, time.Unix(0, 0))
		}
		if signsIn(c.truth.Now().Add(time.Hour)) {
			c.Error("a node with the right time accepts a code from another time")
		}
		for range 2 {
			powerCut(branch, 14*time.Hour)
			if signsIn(c.truth.Now().Add(-15*time.Hour)) || !signsIn(c.truth.Now()) {
				c.Fatal("want only a code from after the estimate to be accepted")
			}
			c.request(ana, "GET", url+"/session", "")
			signsIn(c.truth.Now().Add(time.Hour)) // the time can be moved only once
			c.wantTrueTime(branch)
		}

		url = c.hq.Client.BaseURL + "/api/v1"
		powerCut(c.hq, 14*time.Hour)
		first := c.truth.Now()
		if !signsIn(first) || !signsIn(first.Add(time.Hour)) || signsIn(first) {
			c.Error("want each code to be accepted once")
		}
		c.request(ana, "GET", url+"/session", "")
		if behind := first.Sub(c.hq.App().Now()); behind < 13*time.Hour {
			c.Errorf("the master is %v behind, want its estimate unchanged", behind)
		}

		powerCut(branch, 20*24*time.Hour)
		must(c, branch.Client.Diagnostics().ConfirmClock(ctx, c.truth.Now()))
		servertest.WantCode(c, branch.Client.Diagnostics().ConfirmClock(ctx, c.truth.Now().AddDate(0, 0, -8)), crm.CodeInvalid)
		c.wantTrueTime(branch)
		if _, left := branch.LeaseState(); left > 10*24*time.Hour {
			c.Errorf("%v of the lease is left, want the downtime to count", left)
		}
	})
}

func (c *clockTrial) branchStatus() api.Status {
	c.Helper()
	s, err := c.branch.Status(c.Context())
	must(c, err)
	return s
}

func TestWrongClock_MasterNeedsTheTimeToIssueCode(t *testing.T) {
	runClockTrial(t, func(c *clockTrial) {
		ctx := c.Context()
		c.branch.Disconnect(c)
		c.hq.Stop()
		c.truth.Advance(35 * 24 * time.Hour)
		c.boot(c.branch, c.truth.Now().AddDate(10, 0, 0))
		c.boot(c.branch, time.Unix(0, 0))
		c.boot(c.hq, time.Unix(0, 0))
		s := c.branchStatus()
		in := api.ExtensionCodeRequest{LeaseID: s.Lease.ID, Days: 30}
		_, err := c.hq.Client.Leases().ExtensionCode(ctx, s.Node, in, "outage")
		servertest.WantCode(c, err, crm.CodeInvalid)
		must(c, c.hq.Client.Diagnostics().ConfirmClock(ctx, c.truth.Now()))
		out, err := c.hq.Client.Leases().ExtensionCode(ctx, s.Node, in, "outage")
		must(c, err)
		_, err = c.branch.Client.Leases().Extend(ctx, out.Code)
		must(c, err)
		c.save(c.branch)
	})
}

func TestWrongClock_DowntimeDoesNotWinConflicts(t *testing.T) {
	for _, ahead := range []time.Duration{3 * time.Hour, 96 * time.Hour} {
		runClockTrial(t, func(c *clockTrial) {
			id := c.branch.Create(c, "account", api.Fields{"name": "Harbor"})
			c.branch.Sync(c, c.hq)
			c.branch.Disconnect(c)
			c.edit(c.hq, id, api.Fields{"name": "earlier"})
			c.boot(c.branch, c.truth.Now().Add(ahead))
			c.edit(c.branch, id, api.Fields{"name": "later", "description": "earlier"})
			c.branch.Stop()
			c.truth.Advance(time.Hour)
			c.edit(c.hq, id, api.Fields{"description": "later"})
			c.truth.Advance(time.Hour)
			c.boot(c.branch, c.truth.Now())
			servertest.PassTime(time.Second)
			c.wantLaterEditsWon(id)
		})
	}
}

func TestWrongClock_ManagerSetsTimeBack(t *testing.T) {
	for _, ahead := range []time.Duration{3 * time.Hour, 120 * time.Hour} {
		runClockTrial(t, func(c *clockTrial) {
			addSiteUser(c.T, c.hq, "ana@example.com", "manager", "lisbon")
			addSiteUser(c.T, c.hq, "rui@example.com", "sales", "lisbon")
			c.branch.Sync(c, c.hq)
			c.branch.Disconnect(c)
			c.boot(c.branch, c.truth.Now().Add(ahead))
			c.save(c.branch)
			_, before := c.branch.LeaseState()
			click := func(email string, at time.Time, want int) {
				c.Helper()
				jar, err := cookiejar.New(nil)
				must(c, err)
				browser, url := &http.Client{Jar: jar}, c.branch.Client.BaseURL+"/api/v1"
				c.request(browser, "POST", url+"/session", fmt.Sprintf(`{"email":%q,"password":%q}`, email, sitePassword))
				body := fmt.Sprintf(`{"time":%q}`, at.Format(time.RFC3339Nano))
				resp, err := browser.Post(url+"/status/clock/confirm", "application/json", strings.NewReader(body))
				must(c, err)
				if must(c, resp.Body.Close()); resp.StatusCode != want {
					c.Fatalf("%s sets %v: status %d, want %d", email, at, resp.StatusCode, want)
				}
			}
			click("rui@example.com", c.truth.Now(), http.StatusForbidden)
			click("ana@example.com", c.truth.Now(), http.StatusNoContent)
			click("ana@example.com", c.truth.Now(), http.StatusNoContent) // she can sign in again
			servertest.PassTime(time.Millisecond)
			var saved nodeclock.State
			b, err := os.ReadFile(c.branch.Settings.Path(datadir.ClockFile))
			if must(c, errors.Join(err, json.Unmarshal(b, &saved))); saved.Time.Sub(c.truth.Now()).Abs() > 2*time.Second {
				c.Errorf("after a power cut, the node would continue from %v", saved.Time)
			}
			for _, skew := range []time.Duration{ahead, -150_000 * time.Hour} {
				c.save(c.branch)
				c.branch.Stop()
				c.truth.Advance(time.Second)
				c.boot(c.branch, c.truth.Now().Add(skew))
				c.wantTrueTime(c.branch)
			}
			if _, after := c.branch.LeaseState(); after > before {
				c.Errorf("the lease grew from %v to %v", before, after)
			}
			clear(c.clocks) // audit entries keep their times
			c.branch.Reconnect(c)
			c.wantNothingLost()
		})
	}
}

func TestWrongClock_StatusIsCurrent(t *testing.T) {
	runClockTrial(t, func(c *clockTrial) {
		c.branch.Disconnect(c)
		c.boot(c.branch, c.truth.Now().AddDate(0, 0, 4))
		c.save(c.branch)
		c.setClock(c.branch, c.truth.Now())
		if s := c.branchStatus(); s.Outbox.Oldest.After(s.Time) {
			c.Errorf("at %v, the oldest edit is from %v", s.Time, s.Outbox.Oldest)
		}
		c.truth.Advance(65 * 24 * time.Hour)
		servertest.PassTime(15 * time.Second) // for a new lease
		c.boot(c.branch, c.truth.Now())
		before := c.branchStatus().Lease.State
		c.branch.Reconnect(c)
		c.branch.Sync(c, c.hq)
		if after := c.branchStatus().Lease.State; before != "locked" || after != "open" {
			c.Errorf("the lease is %s before the sync and %s after it", before, after)
		}
	})
}
