package server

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
)

// TestLease: a branch takes what a master has signed and nothing else, and keeps it over a
// restart without the masters.
func TestLease(t *testing.T) { inVirtualTime(t, testLease) }

func testLease(t *testing.T) {
	master, replica := newPair(t)
	open := func(l *lease) error {
		if s := l.look(); !s.known || s.Standing != auth.Open || s.left.Hours() < 23 {
			return fmt.Errorf("the lease is %+v", s)
		}
		return nil
	}
	eventually(t, func() error { return open(replica.lease) })
	signed := replica.lease.text

	facts, err := replica.replica.Roster()
	must(t, err)
	own := facts.Nodes[master.id.Node]
	put := func(text, code string) {
		t.Helper()
		before := len(refusedLeases(t, replica.set.Dir, code))
		_, err := master.master.Commit(t.Context(), crm.Request{Actor: "mallory", Intent: "test", Ops: []crm.Op{{Kind: crm.OpPatch, Entity: crm.EntityNode, Record: own.Record,
			Cells: []crm.Input{{Field: crm.NodeLease, Value: crm.TextValue(text)}}}}})
		must(t, err)
		eventually(t, func() error {
			must(t, open(replica.lease))
			if len(refusedLeases(t, replica.set.Dir, code)) == before {
				return errors.New("no refusal is on record")
			}
			return nil
		})
	}
	put(strings.Replace(signed, `"number":`, `"number":1`, 1), auth.CodeLeaseInvalid)
	ca, err := auth.LoadCACert(master.set.Dir)
	must(t, err)
	signer, err := auth.LoadNode(master.set.Dir, ca, master.env.Now())
	must(t, err)
	old, err := signer.SignLease(auth.Lease{Number: 1, From: master.env.Now()})
	must(t, err)
	put(old, auth.CodeLeaseReplayed)

	replica.stop()
	master.stop()
	again := run(t, replica.set)
	must(t, open(again.lease))
	if again.lease.text != signed {
		t.Error("the lease is not the one of before")
	}
}

func refusedLeases(t *testing.T, dir, code string) (found []audit.Entry) {
	t.Helper()
	for f, err := range audit.Read(dir+"/audit", audit.Query{Action: "lease", Outcome: code}) {
		must(t, err)
		found = append(found, f.Entry)
	}
	return found
}

// Where the lease is over nobody writes, by whichever way, but the node notes what it has noticed;
// what was saved before stays. People still come in, read and go, until nothing is shown either.
func TestLease_Over(t *testing.T) { inVirtualTime(t, testLeaseOver) }

func testLeaseOver(t *testing.T) {
	master, lisbon := newPair(t)
	ctx := t.Context()
	user, err := lisbon.api.Create(ctx, "user", api.Fields{"name": "Ana", "email": "ana@example.com", "site": "lisbon"}, 0)
	must(t, err)
	must(t, lisbon.api.SetPassword(ctx, user.Item.ID, "gravel umbrella sonata"))
	eventually(t, func() error {
		if !lisbon.lease.look().known {
			return errors.New("the first lease has not come")
		}
		return nil
	})
	master.stop()
	eventually(t, func() error { // what has come may hold another lease
		if lisbon.replica.Status().Connected {
			return errors.New("the branch is in session")
		}
		return nil
	})
	saved, err := lisbon.api.Create(ctx, "account", api.Fields{"name": "Globex"}, 0)
	must(t, err)
	age := func(by time.Duration) {
		lisbon.lease.look()
		lisbon.lease.mu.Lock()
		lisbon.lease.held.Age += by
		lisbon.lease.mu.Unlock()
		lisbon.lease.look()
	}
	jar, err := cookiejar.New(nil)
	must(t, err)
	ask := func(browser *http.Client, method, path, body string, status int, text string) {
		t.Helper()
		r, err := http.NewRequestWithContext(ctx, method, lisbon.api.BaseURL+path, strings.NewReader(body))
		must(t, err)
		if browser.Jar == nil {
			r.Header.Set("Authorization", "Bearer "+lisbon.api.Token)
		}
		resp, err := browser.Do(r)
		must(t, err)
		answer, err := io.ReadAll(resp.Body)
		must(t, errors.Join(err, resp.Body.Close()))
		if resp.StatusCode != status || !strings.Contains(string(answer), text) {
			t.Errorf("%s %s: %d %s, want %d and %q", method, path, resp.StatusCode, answer, status, text)
		}
	}
	operator, ana := &http.Client{}, &http.Client{Jar: jar}
	account := "/api/v1/account/" + saved.Item.ID

	age(25 * time.Hour)
	ask(ana, "POST", "/api/v1/session", `{"email":"ana@example.com","password":"gravel umbrella sonata"}`, 201, "ana")
	for _, browser := range []*http.Client{operator, ana} {
		for _, try := range [][3]string{
			{"POST", "/api/v1/account", `{"name":"Initech"}`}, {"PATCH", account, `{"name":"Initech"}`}, {"DELETE", account, ""},
			{"POST", "/api/v1/mutations", `{"ops":[{"op":"delete","entity":"account","record":"` + saved.Item.ID + `"}]}`},
			{"POST", "/api/v1/favourites", `{"entity":"account","record":"` + saved.Item.ID + `"}`},
			{"POST", "/api/v1/views", `{"name":"Mine","entity":"account"}`},
			{"POST", "/api/v1/user/" + user.Item.ID + "/password", `{"password":"ladder quartz violin"}`},
			{"POST", "/api/v1/user/" + user.Item.ID + "/invitation", `{}`}, {"POST", "/api/v1/user/" + user.Item.ID + "/sign-out", ""},
		} {
			ask(browser, try[0], try[1], try[2], 503, "lease_over")
		}
	}
	ask(operator, "POST", "/api/v1/undo", `{}`, 503, "lease_over")
	ask(ana, "POST", "/api/v1/credentials", `{"kind":"password","password":"ladder quartz violin"}`, 503, "lease_over")
	ask(ana, "GET", account, "", 200, "Globex")
	_, err = lisbon.API().Commit(ctx, crm.Request{Actor: app.ClusterActor, Intent: "attention.tell", Ops: []crm.Op{{Kind: crm.OpCreate, Entity: crm.EntityAttention, Record: crm.RecordID{7}, Cells: []crm.Input{
		{Field: crm.AttentionKind, Value: crm.ChoiceValue(crm.KindAlert)}, {Field: crm.AttentionStatus, Value: crm.ChoiceValue("open")}, {Field: crm.AttentionNode, Value: crm.IntegerValue(int64(lisbon.id.Node))}}}}})
	must(t, err)

	age(24 * time.Hour)
	ask(ana, "GET", account, "", 503, "lease_locked")
	ask(ana, "DELETE", "/api/v1/session", "", 204, "")
	var status api.Status
	must(t, lisbon.api.Status(ctx, &status))
	if status.Outbox.Entries < 2 {
		t.Errorf("%d edits wait for the line, want the account and the alert", status.Outbox.Entries)
	}
}
