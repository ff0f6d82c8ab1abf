package webhook_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/server/recovery"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// A webhookTest is a single master with the webhook "sync" for leads.
type webhookTest struct {
	*servertest.Standalone
	t        *testing.T
	url      string
	secret   string
	status   atomic.Int32 // of the receiver's responses
	received chan webhookRequest
}

type webhookRequest struct {
	api.WebhookPayload
	body   []byte
	header http.Header
}

func (r webhookRequest) id() string { return r.header.Get("webhook-id") }

func (r webhookRequest) signedWith(secret string) bool {
	verifier, err := standardwebhooks.NewWebhook(secret)
	return err == nil && verifier.VerifyIgnoringTimestamp(r.body, r.header) == nil
}

func newWebhookTest(t *testing.T) *webhookTest {
	w := &webhookTest{Standalone: servertest.NewStandalone(t), t: t, received: make(chan webhookRequest, 100)}
	w.status.Store(http.StatusNoContent)
	receiver := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		req := webhookRequest{header: r.Header}
		if req.body, _ = io.ReadAll(r.Body); r.URL.Path == "/hang" {
			<-r.Context().Done()
			return
		}
		if err := json.Unmarshal(req.body, &req.WebhookPayload); err != nil || r.URL.Path != "/" {
			t.Errorf("unexpected request for %s: %v", r.URL, err)
		}
		out.Header().Set("Location", "/redirected")
		out.WriteHeader(int(w.status.Load()))
		w.received <- req
	}))
	t.Cleanup(receiver.Close)
	w.url = receiver.URL
	w.secret = w.add("sync", w.url).Secret
	return w
}

func (w *webhookTest) add(name, url string) api.Webhook {
	hook, err := w.Client.Webhooks().Create(w.t.Context(), api.NewWebhook{Name: name, URL: url, Events: []string{"lead.*"}})
	must(w.t, err)
	return hook
}

func (w *webhookTest) newLead() string {
	return w.Create(w.t, "lead", api.Fields{"last_name": "Costa"})
}

func (w *webhookTest) next() webhookRequest {
	w.t.Helper()
	select {
	case r := <-w.received:
		return r
	case <-time.After(time.Minute):
		w.t.Fatal("no request was received")
		return webhookRequest{}
	}
}

// awaitDelivery waits until the latest delivery of a webhook in that state has at least the given number of attempts.
func (w *webhookTest) awaitDelivery(name string, state api.QueuedJobState, attempts int) (job api.QueuedJob) {
	w.t.Helper()
	servertest.Eventually(w.t, func() error {
		page, err := w.Client.Webhooks().Deliveries(w.t.Context(), name, client.JobQuery{State: state})
		if len(page.Items) == 0 || len(page.Items[0].Attempts) < attempts {
			return fmt.Errorf("got %+v, %v, want a %s delivery with %d attempts", page.Items, err, state, attempts)
		}
		job = page.Items[0]
		return nil
	})
	return job
}

func (w *webhookTest) wantDisabled(reason string) {
	w.t.Helper()
	hooks, err := w.Client.Webhooks().List(w.t.Context())
	if !slices.ContainsFunc(hooks, func(h api.Webhook) bool {
		return h.Name == "sync" && strings.Contains(h.Disabled, reason) && h.Secret == ""
	}) {
		w.t.Fatalf("got %+v, %v, want a webhook that is disabled with %q, and no secret", hooks, err, reason)
	}
}

func TestWebhook_SignsWithBothSecretsForADay(t *testing.T) {
	w := newWebhookTest(t)
	w.Advance(t, 0)
	lead := w.newLead()
	if r := w.next(); r.Type != "lead.created" || r.Data.Record != lead || !r.signedWith(w.secret) {
		t.Errorf("got %s, want a signed lead.created", r.body)
	}
	rotated, err := w.Client.Webhooks().RotateSecret(t.Context(), "sync")
	must(t, err)
	for _, wantOld := range []bool{true, false} {
		w.newLead()
		if r := w.next(); !r.signedWith(rotated.Secret) || r.signedWith(w.secret) != wantOld {
			t.Errorf("got signatures %q; want the old one: %v", r.header.Get("webhook-signature"), wantOld)
		}
		w.Advance(t, 25*time.Hour)
	}
}

func TestWebhook_RetriesThenDisablesAndReplays(t *testing.T) {
	w := newWebhookTest(t)
	w.status.Store(http.StatusTemporaryRedirect)
	w.newLead()
	id := w.next().id()
	for i, text := range strings.Fields("5s 5m 30m 2h 5h 10h 14h 20h 24h") {
		want, _ := time.ParseDuration(text)
		job := w.awaitDelivery("sync", api.QueuedWaiting, i+1)
		last := job.Attempts[i]
		delay := job.Time.Sub(last.At)
		if delay < want || delay > want*111/100 || !strings.Contains(last.Error, "redirects are not followed") {
			t.Errorf("attempt %d failed with %q and is retried after %v, want %v", i+1, last.Error, delay, want)
		}
		if w.Advance(t, delay); w.next().id() != id {
			t.Errorf("attempt %d has another ID", i+2)
		}
	}
	w.awaitDelivery("sync", api.QueuedFailed, 10)
	w.wantDisabled("three days")

	w.status.Store(http.StatusOK)
	missed := w.newLead()
	_, err := w.Client.Webhooks().Update(t.Context(), "sync", api.WebhookChange{Enabled: new(true)})
	if must(t, err); w.next().Data.Record != missed {
		t.Error("the event from the time when the webhook was disabled was not sent")
	}
	w.awaitDelivery("sync", api.QueuedDone, 1)
	out, err := w.Client.Webhooks().Replay(t.Context(), "sync", api.WebhookReplay{})
	if w.Advance(t, time.Second); err != nil || out.Queued != 1 || w.next().id() != id {
		t.Errorf("replay: got %+v, %v, want only the failed delivery, with its ID", out, err)
	}
	w.awaitDelivery("sync", api.QueuedDone, 11)
	w.Advance(t, 15*24*time.Hour)
	servertest.Eventually(t, func() error {
		if page, err := w.Client.Jobs().List(t.Context(), client.JobQuery{}); err != nil || len(page.Items) > 0 {
			return fmt.Errorf("got %+v, %v, want no jobs after 15 days", page, err)
		}
		return nil
	})
}

func TestWebhook_ReplayDoesNotWaitForTheNextRetry(t *testing.T) {
	w := newWebhookTest(t)
	w.status.Store(http.StatusBadGateway)
	w.newLead()
	w.awaitDelivery("sync", api.QueuedWaiting, 1)
	w.Advance(t, time.Minute)
	w.awaitDelivery("sync", api.QueuedWaiting, 2)
	w.status.Store(http.StatusOK)
	_, err := w.Client.Webhooks().Replay(t.Context(), "sync", api.WebhookReplay{})
	must(t, err)
	w.Advance(t, time.Second)
	w.awaitDelivery("sync", api.QueuedDone, 3)
}

func TestWebhook_AuditLogNamesEachReceiver(t *testing.T) {
	w := newWebhookTest(t)
	_, err := w.Client.Webhooks().Update(t.Context(), "sync", api.WebhookChange{URL: new("https://other.example/secret-path")})
	must(t, err)
	var got []string
	for e, err := range audit.Read(w.Settings.DataPath("audit"), audit.Query{}) {
		if must(t, err); strings.HasPrefix(e.Action, "webhook.") {
			got = append(got, e.Reason)
		}
	}
	if want := []string{strings.TrimPrefix(w.url, "http://") + " (sync)", "other.example (sync)"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestWebhook_BadReceiversDoNotAffectOthers(t *testing.T) {
	w := newWebhookTest(t)
	allowed, blocked := w.add("hangs", w.url+"/hang"), w.add("metadata", "https://169.254.169.254/")
	if allowed.Warning != "" || !strings.Contains(blocked.Warning, "egress_allow") {
		t.Errorf("got the warnings %q and %q, want only one about the blocked address", allowed.Warning, blocked.Warning)
	}
	for range 40 {
		w.newLead()
		w.next()
	}
	if got := w.awaitDelivery("metadata", api.QueuedWaiting, 1).Attempts[0].Error; !strings.Contains(got, "egress_allow") {
		t.Errorf("got %q, want a refusal by the egress guard", got)
	}
	w.status.Store(http.StatusGone)
	w.newLead()
	w.awaitDelivery("sync", api.QueuedFailed, 1)
	w.wantDisabled("410")
	w.AwaitStoppedAlert(t, "the webhook sync was disabled")
	for _, name := range []string{"sync", "hangs", "metadata"} {
		must(t, w.Client.Webhooks().Remove(t.Context(), name))
	}
	if page, err := w.Client.Jobs().List(t.Context(), client.JobQuery{}); err != nil || len(page.Items) > 0 {
		t.Errorf("got %d jobs, %v, want none after their webhooks are removed", len(page.Items), err)
	}
}

func TestJobQueue_IsPausedAfterARecovery(t *testing.T) {
	w := newWebhookTest(t)
	w.Stop()
	_, err := recovery.Promote(t.Context(), w.Settings, servertest.Env())
	must(t, err)
	w.Node = servertest.Start(t, w.Settings)
	servertest.Eventually(t, w.App().Ready)
	w.newLead()
	must(t, w.Client.Jobs().Cancel(t.Context(), w.awaitDelivery("sync", api.QueuedWaiting, 0).ID))
	second := w.newLead()
	w.awaitDelivery("sync", api.QueuedWaiting, 0)
	if s, err := w.Client.Jobs().QueueStatus(t.Context()); err != nil || !strings.Contains(s.Paused, "restored") || s.Waiting != 1 {
		t.Fatalf("got %+v, %v, want a paused queue with one job", s, err)
	}
	_, err = w.Client.Jobs().ResumeQueue(t.Context())
	if must(t, err); w.next().Data.Record != second {
		t.Error("the canceled delivery was sent")
	}
}

func TestWebhook_RefusesBadInputAndOtherCallers(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		master, branch := servertest.NewPair(t)
		for _, text := range []string{"A https://a.example *.*", "a http://a.example *.*", "a https://u:p@a.example *.*", "a ftp://10.0.0.1 *.*",
			"a https://a.example lead", "a https://a.example lead.won", "a https://a.example node.*"} {
			words := strings.Fields(text)
			bad := api.NewWebhook{Name: words[0], URL: words[1], Events: words[2:]}
			if _, err := master.Client.Webhooks().Create(t.Context(), bad); crm.CodeOf(err) != crm.CodeInvalid {
				t.Errorf("%s: got %v, want invalid", text, err)
			}
		}
		_, auditor := master.AddUser(t, "auditor", "lisbon")
		for cl, want := range map[*client.Client]crm.Code{auditor: crm.CodeForbidden, branch.Client: crm.CodeNotFound} {
			if _, err := cl.Webhooks().List(t.Context()); crm.CodeOf(err) != want {
				t.Errorf("got %v, want %s", err, want)
			}
		}
		if _, _, err := master.Client.Records().Page(t.Context(), "webhook", client.Query{}); crm.CodeOf(err) != crm.CodeUnknownEntity {
			t.Errorf("list webhooks as records: got %v, want unknown_entity", err)
		}
	})
}

func TestWorkflow_FailedStepChangesNothingAndCanBeRetried(t *testing.T) {
	w := newWebhookTest(t)
	const text = `{name: copy, entity: contact, trigger: {type: created}, steps: [{type: wait, duration: 1h},
		{type: update, set: {department: Copied, email: "{{ title }}"}}, ` +
		`{type: branch, condition: department == "Copied", then: [{type: webhook, webhook: sync}]}]}`
	w.ApplyWorkflow(t, text)
	deleted := w.Create(t, "contact", api.Fields{"last_name": "Gone"})
	invalid := w.Create(t, "contact", api.Fields{"last_name": "Bad", "title": "Private"})
	dry, err := w.Client.Workflows().DryRun(t.Context(), api.WorkflowDryRun{WorkflowSource: api.WorkflowSource{YAML: text}, Record: deleted})
	if must(t, err); len(dry.Steps) != 4 || dry.Steps[3].Path != "3.then.1" || dry.Steps[3].Error != "" {
		t.Errorf("got the dry run %+v, want a branch that sees the update", dry)
	}
	servertest.AwaitRuns(t, w.Client, "contact", deleted, "copy waiting wait")
	servertest.AwaitRuns(t, w.Client, "contact", invalid, "copy waiting wait")
	must(t, w.Client.Do(t.Context(), "DELETE", "/api/v1/contact/"+deleted, nil, nil))
	w.Advance(t, time.Hour)
	servertest.WantRunError(t, servertest.AwaitRuns(t, w.Client, "contact", deleted, "copy failed wait")[0], "step 2: the record was deleted")
	run := servertest.AwaitRuns(t, w.Client, "contact", invalid, "copy failed wait")[0]
	if servertest.WantRunError(t, run, "email"); strings.Contains(run.Error, "Private") {
		t.Errorf("the error %q stores a field value", run.Error)
	}
	w.WantColumn(t, "contact", "", "department", "")
	w.Patch(t, "contact", invalid, api.Fields{"title": "a@example.com"})
	must(t, w.Client.Jobs().Retry(t.Context(), run.ID))
	servertest.AwaitRuns(t, w.Client, "contact", invalid, "copy done wait update branch:true webhook")
	if r := w.next(); r.Type != "workflow.copy" || r.Data.Record != invalid || !r.signedWith(w.secret) {
		t.Errorf("got %s, want a signed call for the contact", r.body)
	}

	// The masters refuse this step, rather than the engine.
	const refused = `{name: refused, entity: case, trigger: {type: created}, steps: [{type: update, set: {subject: "{{ resolution }}", priority: high}}]}`
	w.ApplyWorkflow(t, refused)
	id := w.Create(t, "case", api.Fields{"subject": "Broken"})
	servertest.WantRunError(t, servertest.AwaitRuns(t, w.Client, "case", id, "refused failed")[0], "must not be empty")
	dry, err = w.Client.Workflows().DryRun(t.Context(), api.WorkflowDryRun{WorkflowSource: api.WorkflowSource{YAML: refused}, Record: id})
	if must(t, err); !strings.Contains(dry.Steps[0].Error, "must not be empty") {
		t.Errorf("got the dry run %+v, want the same error", dry)
	}
	w.WantColumn(t, "case", "", "priority", "normal")
	w.WantColumn(t, "review", "", "kind")
}

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}
