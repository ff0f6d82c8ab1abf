package clustertest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/audit"
)

const (
	day         = 24 * time.Hour
	anaPassword = "gravel umbrella sonata"
)

// An outage is a cluster whose branch, lisbon, is offline. Ana works there and is not an admin.
type outage struct {
	fixture
	since   time.Time
	cookies []*http.Cookie // of Ana's session; a cookie jar would not send them without TLS
	created []string       // IDs of the accounts that Ana has saved
}

func startOutage(s fixture) *outage {
	s.do("cluster branches=lisbon masters=1", `create hq account/closed name="Closed" territory=key-accounts`)
	o := &outage{fixture: s}
	user, err := o.admin("hq").Records().Create(s.ctx, "user", api.Fields{
		"name": "Ana", "email": "ana@example.com", "site": "lisbon", "roles": []string{"sales"},
	}, 0)
	s.must(err)
	s.must(o.admin("hq").Users().SetPassword(s.ctx, user.Item.ID, anaPassword))
	s.do("converge", "wait 1m", "cut lisbon", "delete hq account/closed")
	o.since = time.Now()
	return o
}

func (o *outage) admin(node string) *client.Client {
	o.t.Helper()
	c, err := o.client(o.ctx, node)
	o.must(err)
	return c
}

// skipTo advances to the given time since the outage began, and signs Ana in. The nodes are down in between,
// because a day of their idle timers takes a minute to simulate.
func (o *outage) skipTo(elapsed time.Duration) {
	o.t.Helper()
	o.do("crash lisbon", "crash m1", "wait "+time.Until(o.since.Add(elapsed)).String(), "restart", "wait 30s")
	for _, node := range []string{"hq", "lisbon"} {
		o.must(o.admin(node).Diagnostics().ConfirmClock(o.ctx, time.Now()))
	}
	o.cookies = nil
	o.request("POST", "/api/v1/session", map[string]string{"email": "ana@example.com", "password": anaPassword}, 201, "ana")
}

// request sends a request from Ana's browser, checks the status and a part of the response, and returns the response.
func (o *outage) request(method, path string, body any, status int, text string) []byte {
	o.t.Helper()
	var payload []byte
	var err error
	if body != nil {
		payload, err = json.Marshal(body)
		o.must(err)
	}
	r, err := http.NewRequestWithContext(o.ctx, method, o.admin("lisbon").BaseURL+path, bytes.NewReader(payload))
	o.must(err)
	for _, c := range o.cookies {
		r.AddCookie(c)
	}
	resp, err := o.admin("lisbon").HTTP.Do(r)
	o.must(err)
	o.cookies = append(o.cookies, resp.Cookies()...)
	got, err := io.ReadAll(resp.Body)
	o.must(errors.Join(err, resp.Body.Close()))
	if resp.StatusCode != status || !bytes.Contains(got, []byte(text)) {
		o.t.Fatalf("after %s: %s %s: %d %s, want %d and %q", time.Since(o.since), method, path, resp.StatusCode, got, status, text)
	}
	return got
}

func (o *outage) edit() {
	o.t.Helper()
	name := fmt.Sprint("Customer ", len(o.created))
	id := o.id("account/" + name).String()
	o.request("POST", "/api/v1/account", api.Fields{"id": id, "name": name}, 201, id)
	o.created = append(o.created, id)
}

func (o *outage) wantEditRefused(code string) {
	o.t.Helper()
	o.request("POST", "/api/v1/account", api.Fields{"name": "Refused"}, 503, code)
}

func (o *outage) enterCode(code string, status int, text string) {
	o.t.Helper()
	o.request("POST", "/api/v1/status/lease/extend", api.ExtendLeaseRequest{Code: code}, status, text)
}

func (o *outage) branchStatus() (s api.Status) {
	o.t.Helper()
	o.must(json.Unmarshal(o.request("GET", "/api/v1/status", nil, 200, "lease"), &s))
	return s
}

func (o *outage) issueCode(days int) string {
	o.t.Helper()
	s := o.branchStatus()
	code, err := o.admin("hq").Leases().ExtensionCode(o.ctx, s.Node, api.ExtensionCodeRequest{LeaseID: s.Lease.ID, Days: days}, "Ana called")
	o.must(err)
	return code.Code
}

// wantLease checks the state that the branch reports, and that the masters' metric is at most 3 hours lower
// than the branch's own count.
func (o *outage) wantLease(state, warning string) {
	o.t.Helper()
	o.request("GET", "/api/v1/status", nil, 200, `"state":"`+state+`"`)
	o.request("GET", "/api/v1/status", nil, 200, warning)
	hq := o.admin("hq")
	r, err := http.NewRequestWithContext(o.ctx, "GET", hq.BaseURL+"/metrics", nil)
	o.must(err)
	r.Header.Set("Authorization", "Bearer "+hq.Token)
	resp, err := hq.HTTP.Do(r)
	o.must(err)
	metrics, err := io.ReadAll(resp.Body)
	o.must(errors.Join(err, resp.Body.Close()))
	match := regexp.MustCompile(`tradepost_site_lease_seconds{peer_site="lisbon"} (.*)`).FindSubmatch(metrics)
	if match == nil {
		o.t.Fatal("the master has no lease metric for lisbon")
	}
	estimate, err := strconv.ParseFloat(string(match[1]), 64)
	o.must(err)
	if actual := o.branchStatus().Lease.RemainingSeconds; estimate > actual || estimate < actual-3*3600-60 {
		o.t.Errorf("the master estimates %.0f s of lease, and the branch has %.0f s", estimate, actual)
	}
}

func (o *outage) auditEntries(node string, q audit.Query) (out []audit.Entry) {
	o.t.Helper()
	m, err := o.node(o.ctx, node)
	o.must(err)
	for found, err := range audit.Read(filepath.Join(m.Dir(), "audit"), q) {
		o.must(err)
		out = append(out, found.Entry)
	}
	return out
}

// reconnect ends the outage, and checks that the branch and head office have each other's edits.
func (o *outage) reconnect() {
	o.t.Helper()
	o.do("heal", "converge", "wait 15s")
	for _, id := range o.created {
		_, _, err := o.admin("hq").Records().Get(o.ctx, "account", id, client.ReadOptions{})
		o.must(err)
	}
	_, _, err := o.admin("lisbon").Records().Get(o.ctx, "account", o.id("account/closed").String(), client.ReadOptions{})
	if crm.CodeOf(err) != crm.CodeDeleted && crm.CodeOf(err) != crm.CodeNotFound {
		o.t.Errorf("the account that head office deleted: %v", err)
	}
	o.output.Reset()
	if o.do("reviews hq"); strings.Contains(o.output.String(), "account") {
		o.t.Errorf("edits need review: %s", o.output.String())
	}
	o.wantLease("open", "")
	o.t.Logf("reconnected after %.1f days: head office has all %d edits", time.Since(o.since).Hours()/24, len(o.created))
}

func TestOffline_29Days(t *testing.T) {
	withFixture(t, func(s fixture) {
		o := startOutage(s)
		for n := range 29 {
			o.skipTo(time.Duration(n+1) * day)
			o.edit()
			o.do(fmt.Sprintf("create hq account/hq%d name=HQ%d territory=key-accounts", n, n))
			if n+1 == 22 {
				o.wantLease("open", "")
			}
		}
		o.wantLease("expiring", "expires in 23 hours")
		o.reconnect()
		if n := len(o.auditEntries("lisbon", audit.Query{Actor: "ana@example.com", Action: "account.create"})); n != 29 {
			t.Errorf("the branch's audit log has %d of 29 edits", n)
		}

		// A branch that goes offline must have nearly all of its lease left.
		id := o.branchStatus().Lease.ID
		o.do("wait 3h1m")
		var status api.Status
		if o.must(o.admin("lisbon").Diagnostics().Status(o.ctx, &status)); status.Lease.ID == id {
			t.Error("the lease was not renewed within 3 hours")
		}
	})
}

func TestOffline_ExtensionCode(t *testing.T) {
	withFixture(t, func(s fixture) {
		o := startOutage(s)
		o.skipTo(day)
		o.edit()
		o.do("lease lisbon 1440") // does not reach the branch, so it must not change the masters' estimate

		o.skipTo(30*day + 9*time.Hour)
		o.wantEditRefused("lease_expired")
		o.request("GET", "/api/v1/account/"+o.created[0], nil, 200, "Customer 0")
		o.wantLease("read_only", "locks in 29 days")
		t.Log("day 31: edit refused with lease_expired, read served")

		status := o.branchStatus()
		in := api.ExtensionCodeRequest{LeaseID: status.Lease.ID, Days: 7}
		o.request("POST", fmt.Sprintf("/api/v1/nodes/%d/extension-code", status.Node), in, 403, "full access")
		if _, err := o.admin("lisbon").Leases().ExtensionCode(o.ctx, status.Node, in, "myself"); crm.CodeOf(err) != crm.CodeNotFound {
			t.Errorf("issuing a code at the branch: %v", err)
		}
		if _, err := o.admin("hq").Leases().ExtensionCode(o.ctx, status.Node, in, ""); crm.CodeOf(err) != crm.CodeInvalid {
			t.Errorf("issuing a code without a reason: %v", err)
		}
		code := o.issueCode(7)
		o.enterCode("000012"+code[6:], 422, "group 1 of 5 is mistyped")
		o.enterCode("000011-000022-000033-000044-000055", 422, "extension_code_invalid")
		o.wantEditRefused("lease_expired")
		o.enterCode(code, 200, "")
		o.edit()
		t.Logf("day 31: wrong codes refused; edit saved after code %s for lease %s", code, status.Lease.ID)

		issued, entered := o.auditEntries("hq", audit.Query{Action: "lease.issue-code"}), o.auditEntries("lisbon", audit.Query{Action: "lease.extend"})
		if len(issued) != 1 || len(entered) != 1 || entered[0].Actor != "ana@example.com" || issued[0].Reason != entered[0].Reason+": Ana called" {
			t.Errorf("audit entries at head office: %+v; at the branch: %+v", issued, entered)
		}
		if refused := o.auditEntries("lisbon", audit.Query{Outcome: "extension_code_invalid"}); len(refused) != 2 {
			t.Errorf("audit entries of wrong codes: %+v", refused)
		}

		o.skipTo(37 * day)
		o.edit()
		o.enterCode(code, 422, "already used")
		o.skipTo(38*day + time.Hour)
		o.enterCode(code, 422, "already used")
		o.wantEditRefused("lease_expired")
		t.Log("day 38: extension survived a crash, replay refused; day 39: read-only again")

		o.skipTo(69 * day)
		o.request("GET", "/api/v1/account/"+o.created[0], nil, 503, "lease_locked")
		o.request("GET", "/readyz", nil, 503, "the branch is locked")
		code = o.issueCode(2)
		o.enterCode(code, 200, "")
		o.edit()
		t.Log("day 70: locked; edit saved after a second code")

		if _, err := o.admin("lisbon").Sites().Update(o.ctx, "lisbon", api.SiteChange{SiteSettings: api.SiteSettings{LeaseHours: new(48)}}, 0); err == nil {
			t.Error("the branch changed its own lease")
		}
		o.do("wait 61m") // the masters trim tombstones hourly
		o.skipTo(70 * day)
		o.reconnect()
		o.enterCode(code, 422, "extension_code_invalid")
	})
}
