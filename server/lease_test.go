package server_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// A replica accepts only leases that a master has signed, and keeps its lease across a restart while
// offline.
func TestLease(t *testing.T) { servertest.InVirtualTime(t, testLease) }

func testLease(t *testing.T) {
	master, replica := newPair(t)
	checkOpen := func(n *servertest.Node) error {
		if state, remaining := n.LeaseState(); !n.HasLease() || state != auth.LeaseOpen || remaining.Hours() < 719 {
			return fmt.Errorf("the lease is %v with %v remaining, want an open one with at least 719 hours", state, remaining)
		}
		return nil
	}
	servertest.Eventually(t, func() error { return checkOpen(replica) })
	signed := replica.SignedLease()

	membership, err := replica.Replica().Membership()
	must(t, err)
	masterNode := membership.Nodes[master.Identity().Node]
	wantRejected := func(text, code string) {
		t.Helper()
		before := len(rejectedLeases(t, replica.Settings.Dir, code))
		cells := []crm.Input{{Field: crm.NodeLease, Value: crm.TextValue(text)}}
		setLease := crm.Op{Kind: crm.OpPatch, Entity: crm.EntityNode, Record: masterNode.Record, Cells: cells}
		_, err := master.Master().Commit(t.Context(), crm.Request{Actor: "mallory", Intent: "test", Ops: []crm.Op{setLease}})
		must(t, err)
		servertest.Eventually(t, func() error {
			must(t, checkOpen(replica))
			if len(rejectedLeases(t, replica.Settings.Dir, code)) == before {
				return errors.New("the audit log has no rejected lease")
			}
			return nil
		})
	}
	wantRejected(strings.Replace(signed, `"number":`, `"number":1`, 1), auth.CodeLeaseInvalid)
	ca, err := auth.LoadCACert(master.Settings.Dir)
	must(t, err)
	signer, err := auth.LoadNodeCert(master.Settings.Dir, ca)
	must(t, err)
	oldLease, err := signer.SignLease(auth.Lease{Number: 1, SignedAt: master.Env.Now()})
	must(t, err)
	wantRejected(oldLease, auth.CodeLeaseReplayed)

	replica.Stop()
	master.Stop()
	restarted := servertest.Start(t, replica.Settings)
	must(t, checkOpen(restarted))
	if restarted.SignedLease() != signed {
		t.Error("the lease changed across the restart")
	}
}

func rejectedLeases(t *testing.T, dir, code string) (found []audit.Entry) {
	t.Helper()
	for f, err := range audit.Read(dir+"/audit", audit.Query{Action: "lease", Outcome: code}) {
		must(t, err)
		found = append(found, f.Entry)
	}
	return found
}

// After the lease expires, every kind of user write is rejected, but the node can still record its own
// alerts, and earlier edits are kept. Users can still sign in, read and sign out. Once the lease state is
// locked, reads are rejected too.
func TestLease_Expired(t *testing.T) { servertest.InVirtualTime(t, testLeaseExpired) }

func testLeaseExpired(t *testing.T) {
	master, lisbon := newPair(t)
	ctx := t.Context()
	user, err := master.Client.Records().Create(ctx, "user", api.Fields{
		"name": "Ana", "email": "ana@example.com", "site": "lisbon", "roles": []string{"admin"},
	}, 0)
	must(t, err)
	must(t, master.Client.Users().SetPassword(ctx, user.Item.ID, "gravel umbrella sonata"))
	_, err = lisbon.Client.Records().Create(ctx, "account", api.Fields{"name": "Acme"}, servertest.WaitCommitted) // the password arrives before this outcome
	must(t, err)
	servertest.Eventually(t, func() error {
		if !lisbon.HasLease() {
			return errors.New("the first lease has not arrived")
		}
		return nil
	})
	master.Stop()
	servertest.Eventually(t, func() error { // wait for the session to end, because data in transit may contain another lease
		if lisbon.Replica().Status().Connected {
			return errors.New("the replica is still connected")
		}
		return nil
	})
	saved, err := lisbon.Client.Records().Create(ctx, "account", api.Fields{"name": "Globex"}, 0)
	must(t, err)
	ageLease := func(d time.Duration) {
		lisbon.AgeLease(d)
	}
	jar, err := cookiejar.New(nil)
	must(t, err)
	request := func(browser *http.Client, method, path, body string, status int, text string) {
		t.Helper()
		r, err := http.NewRequestWithContext(ctx, method, lisbon.Client.BaseURL+path, strings.NewReader(body))
		must(t, err)
		if browser.Jar == nil {
			r.Header.Set("Authorization", "Bearer "+lisbon.Client.Token)
		}
		resp, err := browser.Do(r)
		must(t, err)
		respBody, err := io.ReadAll(resp.Body)
		must(t, errors.Join(err, resp.Body.Close()))
		if resp.StatusCode != status || !strings.Contains(string(respBody), text) {
			t.Errorf("%s %s: %d %s, want %d and %q", method, path, resp.StatusCode, respBody, status, text)
		}
	}
	operator, ana := &http.Client{}, &http.Client{Jar: jar}
	account := "/api/v1/account/" + saved.Item.ID

	ageLease(31 * 24 * time.Hour)
	request(ana, "POST", "/api/v1/session", `{"email":"ana@example.com","password":"gravel umbrella sonata"}`, 201, "ana")
	for _, browser := range []*http.Client{operator, ana} {
		for _, call := range [][3]string{
			{"POST", "/api/v1/account", `{"name":"Initech"}`}, {"PATCH", account, `{"name":"Initech"}`}, {"DELETE", account, ""},
			{"POST", "/api/v1/mutations", `{"ops":[{"op":"delete","entity":"account","record":"` + saved.Item.ID + `"}]}`},
			{"POST", "/api/v1/favorites", `{"entity":"account","record":"` + saved.Item.ID + `"}`},
			{"POST", "/api/v1/views", `{"name":"Mine","entity":"account"}`},
			{"POST", "/api/v1/user/" + user.Item.ID + "/password", `{"password":"ladder quartz violin"}`},
			{"POST", "/api/v1/user/" + user.Item.ID + "/invitation", `{}`},
		} {
			request(browser, call[0], call[1], call[2], 503, "lease_expired")
		}
	}
	request(operator, "POST", "/api/v1/undo", `{}`, 503, "lease_expired")
	request(ana, "POST", "/api/v1/credentials", `{"kind":"password","password":"ladder quartz violin"}`, 503, "lease_expired")
	request(ana, "GET", account, "", 200, "Globex")
	alert := crm.Op{Kind: crm.OpCreate, Entity: crm.EntityReview, Record: crm.RecordID{7}, Cells: []crm.Input{
		{Field: crm.ReviewKind, Value: crm.ChoiceValue(crm.KindAlert)},
		{Field: crm.ReviewStatus, Value: crm.ChoiceValue("open")},
		{Field: crm.ReviewNode, Value: crm.IntegerValue(int64(lisbon.Identity().Node))},
	}}
	_, err = lisbon.API().Commit(ctx, crm.Request{Actor: app.ClusterActor, Intent: "review.create", Ops: []crm.Op{alert}})
	must(t, err)

	ageLease(30 * 24 * time.Hour)
	request(ana, "GET", account, "", 503, "lease_locked")
	request(ana, "DELETE", "/api/v1/session", "", 204, "")
	var status api.Status
	must(t, lisbon.Client.Diagnostics().Status(ctx, &status))
	if status.Outbox.Entries < 2 {
		t.Errorf("got %d pending edits, want the account and the alert", status.Outbox.Entries)
	}
}
