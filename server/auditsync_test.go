package server_test

import (
	"crypto/rand"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/privacy/disclosure"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// awaitCreationEvent waits until a node lists the creation of a contact at a site, exactly once.
func awaitCreationEvent(t *testing.T, c *client.Client, contact, site string) (list api.AuditEventList) {
	t.Helper()
	servertest.Eventually(t, func() error {
		time.Sleep(time.Second) // virtual time
		list = api.AuditEventList{}
		err := c.Do(t.Context(), "GET", "/api/v1/audit?action=contact.create&record="+contact, nil, &list)
		if err == nil && (len(list.Items) != 1 || list.Items[0].Site != site) {
			err = fmt.Errorf("got %+v, want one event at %s", list, site)
		}
		return err
	})
	return list
}

func TestAuditSync_OutlivesABranchBehindARelay(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, _, branch := newRelayedBranch(t)
		ctx, createdAt := t.Context(), time.Now().Truncate(time.Second)
		contact := branch.Create(t, "contact", api.Fields{"last_name": "Quarrington"})
		_, auditor := hq.AddUser(t, "auditor", "hq")
		list := awaitCreationEvent(t, auditor, contact, "lisbon")
		if log := list.Logs[0]; log.Site != "lisbon" || log.CompleteUntil.Before(createdAt) || len(list.Items[0].Records) != 1 {
			t.Errorf("got %+v, want the contact and a complete log", list)
		}
		branch.Stop()

		var verified api.AuditVerification
		if err := auditor.Do(ctx, "GET", "/api/v1/audit/verify", nil, &verified); err != nil || verified.Finding != "" || verified.Archived == 0 {
			t.Errorf("got %+v, %v, want verified entries of the branch", verified, err)
		}
		export, err := hq.Client.Privacy().Export(ctx, []string{"contact:" + contact}, nil, nil)
		atBranch := func(a disclosure.AccessSummary) bool { return a.Site == "lisbon" }
		if err != nil || !slices.ContainsFunc(export.AccessedBy, atBranch) || len(export.Logs) != 2 {
			t.Errorf("got %+v, %v, want an access at the branch", export, err)
		}
		_, err = hq.Client.Privacy().Erase(ctx, api.ErasureRequest{Records: []string{"contact:" + contact}, Reason: "asked"})
		must(t, err)
		if event := fmt.Sprint(awaitCreationEvent(t, auditor, contact, "lisbon")); strings.Contains(event, "Quarrington") {
			t.Errorf("the event names the erased person: %s", event)
		}
		servertest.WantNoLeaks(t, hq.Settings.Path("audit-archive"), "Quarrington")

		local := hq.Create(t, "contact", api.Fields{"last_name": "Reis"})
		second := hq.Join(t, "hq", auth.RoleMaster)
		awaitCreationEvent(t, second.Client, contact, "lisbon")
		awaitCreationEvent(t, second.Client, local, "hq")
	})
}

func TestAuditSync_RefusalIsVisibleAndLosesNothing(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch := newPair(t)
		awaitProblem := func(want bool) {
			servertest.Eventually(t, func() error {
				s, err := branch.Status(t.Context())
				if slices.ContainsFunc(s.Problems, func(p api.NodeProblem) bool { return p.Code == "audit_not_sent" }) != want {
					return fmt.Errorf("got problems %v", s.Problems)
				}
				return err
			})
		}
		must(t, os.WriteFile(hq.Settings.Path("audit-archive"), nil, 0o600))
		contact := branch.Create(t, "contact", api.Fields{"last_name": "Reis"})
		awaitProblem(true)
		must(t, os.Remove(hq.Settings.Path("audit-archive")))
		awaitProblem(false)
		awaitCreationEvent(t, hq.Client, contact, "lisbon")
		hq.WantCount(t, "review", `code == "audit_not_sent"`, 1)
	})
}

func TestAuditSync_SlowLink(t *testing.T) {
	withSlowLink(t, func(t *testing.T, l *slowLink) {
		l.join(auth.RoleReplica)
		ship := l.startReplica()
		log := ship.App().Env().Audit
		l.slowDown(64_000, false)
		editLatency := func() time.Duration {
			var samples []int64
			for range 15 {
				time.Sleep(time.Second) // virtual time
				start := time.Now()
				_, err := ship.Client.Records().Create(t.Context(), "account", api.Fields{"name": rand.Text(), "territory": "sea"}, servertest.WaitCommitted)
				must(t, err)
				samples = append(samples, int64(time.Since(start)))
			}
			return time.Duration(median(samples))
		}
		alone := editLatency()
		for range 25_000 { // about 650 kB
			must(t, log.Add(audit.Entry{Time: time.Now(), Records: []audit.Record{{Entity: "account", ID: crm.RecordID(randomBytes(16))}}}))
		}
		l.await("first excerpt", 3*time.Minute, func() bool { return log.Sent() > 1000 })
		shared := editLatency()
		t.Logf("median time to commit an edit: %v alone, %v during the transfer", alone, shared)
		if shared > alone+300*time.Millisecond || log.Sent() > 20_000 {
			t.Errorf("want at most 300 ms more, during a transfer; %d entries were sent", log.Sent())
		}
		l.slowDown(64_000, true)
		l.await("all entries", 10*time.Minute, func() bool { return !log.HasActivity(log.Sent()) })
		if got, err := l.hq.App().Env().Audit.Searcher().Coverage(nil); err != nil || got[0].Entries != log.Sent() {
			t.Errorf("got %+v, %v, want %d entries", got, err, log.Sent())
		}
	})
}
