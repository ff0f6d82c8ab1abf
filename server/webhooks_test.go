package server

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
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
	"github.com/tradepost-crm/tradepost/test/smtpsink"
)

// A webhookTest is a single master, whose clock moves only with advance, with the webhook "sync" for leads.
type webhookTest struct {
	*testNode
	t        *testing.T
	url      string
	secret   string
	status   atomic.Int32 // of the receiver's responses
	skew     atomic.Int64 // nanoseconds
	received chan webhookRequest
	mail     *smtpsink.Sink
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
	t.Parallel()
	w := &webhookTest{t: t, received: make(chan webhookRequest, 100)}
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
	start := time.Now()
	s, env := newTestSettings(t, filepath.Join(t.TempDir(), "hq")), testEnv
	s.EgressAllow, env.Now = []string{"127.0.0.1"}, func() time.Time { return start.Add(time.Duration(w.skew.Load())) }
	w.mail = smtpsink.New(t, nil, false, nil)
	_, err := Init(t.Context(), InitOptions{Settings: s, Site: "hq"}, env)
	must(t, err)
	w.testNode, w.url = startNodeWithEnv(t, s, env), receiver.URL
	eventually(t, w.app.Ready)
	eventually(t, w.keys.CheckCanEncrypt)
	w.setMailServer(t, w.mail.Addr, "crm@example.com")
	w.secret = w.add("sync", w.url).Secret
	return w
}

func (w *webhookTest) add(name, url string) api.Webhook {
	hook, err := w.api.Webhooks().Create(w.t.Context(), api.NewWebhook{Name: name, URL: url, Events: []string{"lead.*"}})
	must(w.t, err)
	return hook
}

func (w *webhookTest) newLead() string {
	return w.mustCreate(w.t, "lead", api.Fields{"last_name": "Costa"})
}

// advance moves the master's clock forward, and makes an unrelated edit so that the queue notices at once.
func (w *webhookTest) advance(d time.Duration) {
	w.skew.Add(int64(d))
	w.mustCreate(w.t, "account", api.Fields{"name": "Acme"})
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
	eventually(w.t, func() error {
		page, err := w.api.Webhooks().Deliveries(w.t.Context(), name, client.JobQuery{State: state})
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
	hooks, err := w.api.Webhooks().List(w.t.Context())
	if !slices.ContainsFunc(hooks, func(h api.Webhook) bool {
		return h.Name == "sync" && strings.Contains(h.Disabled, reason) && h.Secret == ""
	}) {
		w.t.Fatalf("got %+v, %v, want a webhook that is disabled with %q, and no secret", hooks, err, reason)
	}
}

func TestWebhook_SignsWithBothSecretsForADay(t *testing.T) {
	w := newWebhookTest(t)
	w.advance(0)
	lead := w.newLead()
	if r := w.next(); r.Type != "lead.created" || r.Data.Record != lead || !r.signedWith(w.secret) {
		t.Errorf("got %s, want a signed lead.created", r.body)
	}
	rotated, err := w.api.Webhooks().RotateSecret(t.Context(), "sync")
	must(t, err)
	for _, wantOld := range []bool{true, false} {
		w.newLead()
		if r := w.next(); !r.signedWith(rotated.Secret) || r.signedWith(w.secret) != wantOld {
			t.Errorf("got signatures %q; want the old one: %v", r.header.Get("webhook-signature"), wantOld)
		}
		w.advance(25 * time.Hour)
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
		if w.advance(delay); w.next().id() != id {
			t.Errorf("attempt %d has another ID", i+2)
		}
	}
	w.awaitDelivery("sync", api.QueuedFailed, 10)
	w.wantDisabled("three days")

	w.status.Store(http.StatusOK)
	missed := w.newLead()
	_, err := w.api.Webhooks().Update(t.Context(), "sync", api.WebhookChange{Enabled: new(true)})
	if must(t, err); w.next().Data.Record != missed {
		t.Error("the event from the time when the webhook was disabled was not sent")
	}
	w.awaitDelivery("sync", api.QueuedDone, 1)
	out, err := w.api.Webhooks().Replay(t.Context(), "sync", api.WebhookReplay{})
	if w.advance(time.Second); err != nil || out.Queued != 1 || w.next().id() != id {
		t.Errorf("replay: got %+v, %v, want only the failed delivery, with its ID", out, err)
	}
	w.awaitDelivery("sync", api.QueuedDone, 11)
	w.advance(15 * 24 * time.Hour)
	eventually(t, func() error {
		if page, err := w.api.JobQueue().List(t.Context(), client.JobQuery{}); err != nil || len(page.Items) > 0 {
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
	w.advance(time.Minute)
	w.awaitDelivery("sync", api.QueuedWaiting, 2)
	w.status.Store(http.StatusOK)
	_, err := w.api.Webhooks().Replay(t.Context(), "sync", api.WebhookReplay{})
	must(t, err)
	w.advance(time.Second)
	w.awaitDelivery("sync", api.QueuedDone, 3)
}

func TestWebhook_AuditLogNamesEachReceiver(t *testing.T) {
	w := newWebhookTest(t)
	_, err := w.api.Webhooks().Update(t.Context(), "sync", api.WebhookChange{URL: new("https://other.example/secret-path")})
	must(t, err)
	var got []string
	for e, err := range audit.Read(w.settings.DataPath("audit"), audit.Query{}) {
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
	w.awaitStoppedAlert(t, "the webhook sync was disabled")
	for _, name := range []string{"sync", "hangs", "metadata"} {
		must(t, w.api.Webhooks().Remove(t.Context(), name))
	}
	if page, err := w.api.JobQueue().List(t.Context(), client.JobQuery{}); err != nil || len(page.Items) > 0 {
		t.Errorf("got %d jobs, %v, want none after their webhooks are removed", len(page.Items), err)
	}
}

func TestJobQueue_IsPausedAfterARecovery(t *testing.T) {
	w := newWebhookTest(t)
	w.stop()
	_, err := recovery.Promote(t.Context(), w.settings, testEnv)
	must(t, err)
	w.testNode = startNode(t, w.settings)
	eventually(t, w.app.Ready)
	w.newLead()
	must(t, w.api.JobQueue().Cancel(t.Context(), w.awaitDelivery("sync", api.QueuedWaiting, 0).ID))
	second := w.newLead()
	w.awaitDelivery("sync", api.QueuedWaiting, 0)
	if s, err := w.api.JobQueue().Status(t.Context()); err != nil || !strings.Contains(s.Paused, "restored") || s.Waiting != 1 {
		t.Fatalf("got %+v, %v, want a paused queue with one job", s, err)
	}
	_, err = w.api.JobQueue().Resume(t.Context())
	if must(t, err); w.next().Data.Record != second {
		t.Error("the canceled delivery was sent")
	}
}

func TestWebhook_RefusesBadInputAndOtherCallers(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		master, branch := newPair(t)
		for _, text := range []string{"A https://a.example *.*", "a http://a.example *.*", "a https://u:p@a.example *.*", "a ftp://10.0.0.1 *.*",
			"a https://a.example lead", "a https://a.example lead.won", "a https://a.example node.*"} {
			words := strings.Fields(text)
			bad := api.NewWebhook{Name: words[0], URL: words[1], Events: words[2:]}
			if _, err := master.api.Webhooks().Create(t.Context(), bad); crm.CodeOf(err) != crm.CodeInvalid {
				t.Errorf("%s: got %v, want invalid", text, err)
			}
		}
		_, auditor := master.userWithRole(t, "auditor")
		for cl, want := range map[*client.Client]crm.Code{auditor: crm.CodeForbidden, branch.api: crm.CodeNotFound} {
			if _, err := cl.Webhooks().List(t.Context()); crm.CodeOf(err) != want {
				t.Errorf("got %v, want %s", err, want)
			}
		}
		if _, _, err := master.api.Records().Page(t.Context(), "webhook", client.Query{}); crm.CodeOf(err) != crm.CodeUnknownEntity {
			t.Errorf("list webhooks as records: got %v, want unknown_entity", err)
		}
	})
}
