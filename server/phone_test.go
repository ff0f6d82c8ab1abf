package server

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// postCallEvent signs an event at the given time. For the zero time, it sends the secret as a bearer token.
func (n *testNode) postCallEvent(t *testing.T, line api.PhoneLine, signed time.Time, ev api.CallEvent, want int) string {
	t.Helper()
	r, err := client.NewCallEventRequest(t.Context(), n.api.BaseURL+"/phone/"+line.Name, line.Secret, signed, ev)
	must(t, err)
	if signed.IsZero() {
		r.Header = http.Header{"Authorization": {"Bearer " + line.Secret}}
	}
	resp, err := http.DefaultClient.Do(r)
	must(t, err)
	defer resp.Body.Close()
	body, _ := io.ReadAll(resp.Body)
	if resp.StatusCode != want {
		t.Errorf("%+v: got %d %s, want %d", ev, resp.StatusCode, body, want)
	}
	return string(body)
}

// listenForCalls returns a function that checks the number of the next call in the client's change stream.
func listenForCalls(t *testing.T, cl *client.Client) func(number string) api.Call {
	r, err := http.NewRequestWithContext(t.Context(), "GET", cl.BaseURL+"/api/v1/changes", nil)
	must(t, err)
	r.Header.Set("Authorization", "Bearer "+cl.Token)
	resp, err := (&http.Client{Timeout: time.Minute}).Do(r)
	must(t, err)
	t.Cleanup(func() { resp.Body.Close() })
	lines := bufio.NewScanner(resp.Body)
	return func(number string) (call api.Call) {
		t.Helper()
		for lines.Scan() && lines.Text() != "event: call" {
		}
		lines.Scan()
		if must(t, json.Unmarshal([]byte(strings.TrimPrefix(lines.Text(), "data: ")), &call)); call.Number != number {
			t.Errorf("got a call from %q, want %q", call.Number, number)
		}
		return call
	}
}

func (n *testNode) wantRefusalCount(t *testing.T, source string, code crm.Code, want int64) {
	t.Helper()
	list, err := n.api.Channels().Refusals(t.Context())
	for _, r := range list {
		if r.Source == source && r.Code == code && r.Count == want {
			return
		}
	}
	t.Errorf("got the refusals %+v, %v, want %d with %s for %q", list, err, want, code, source)
}

func TestPhone_LogsEachCallOnceAtAnOfflineBranch(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		ctx := t.Context()
		master, branch := newPair(t)
		eventually(t, branch.keys.CheckCanEncrypt)
		anaID, ruiID := addSalesUser(t, master, branch, "ana@example.com"), addSalesUser(t, master, branch, "rui@example.com")
		shippingID, _ := master.userWithRole(t, "shipping")
		_, err := master.api.Sites().Add(ctx, api.NewSite{Name: "porto", Territories: []string{"iberia"}}, 0)
		must(t, err)
		addLine := func(site string) api.PhoneLine {
			line, err := master.api.Phone().SaveLine(ctx, api.PhoneLine{
				Name:          site,
				Site:          site,
				Agents:        []string{"ana@example.com", "rui@example.com", "shipping@example.com"},
				PhoneSettings: api.PhoneSettings{Provider: "generic"},
			})
			must(t, err)
			return line
		}
		line, foreign := addLine("lisbon"), addLine("porto")
		eventually(t, func() error {
			if lines, err := branch.api.Phone().Lines(ctx); len(lines) != 1 || lines[0].Secret != "" {
				return fmt.Errorf("got %+v, %v, want only the branch's line", lines, err)
			}
			return nil
		})
		as := func(user string) *client.Client {
			token, err := branch.api.Users().CreateToken(ctx, "user", user)
			must(t, err)
			return &client.Client{BaseURL: branch.api.BaseURL, Token: token.Token}
		}
		master.stop()
		const direct, switchboard = "+351211234567", "+351217654321"
		account := branch.mustCreate(t, "account", api.Fields{"name": "Borealis"})
		contact := branch.mustCreate(t, "contact", api.Fields{"last_name": "Costa", "account": account, "phone": "211 234 567", "mobile_phone": switchboard})
		branch.mustCreate(t, "contact", api.Fields{"last_name": "Dias", "account": account, "phone": switchboard})
		signed := time.Now()
		send := func(ev api.CallEvent) {
			var wg sync.WaitGroup
			for range 3 {
				wg.Go(func() { branch.postCallEvent(t, line, signed, ev, http.StatusOK) })
			}
			wg.Wait()
		}

		start, ana := time.Now(), as(anaID)
		nextCall, ringing := listenForCalls(t, ana), api.CallEvent{CallID: "1", Status: api.CallRinging, Number: direct, At: start}
		send(ringing)
		call := nextCall(direct)
		claim := func(cl *client.Client) error {
			return cl.Do(ctx, "POST", "/api/v1/calls/"+call.Activity+"/claim", nil, nil)
		}
		if claim(as(shippingID)) == nil {
			t.Error("an agent who cannot read activities claimed the call")
		}
		must(t, claim(ana))
		must(t, claim(as(ruiID)))
		must(t, ana.Do(ctx, "PATCH", "/api/v1/activity/"+call.Activity, api.Fields{"body": "Wants a quote"}, nil))
		send(api.CallEvent{CallID: "for rui", Status: api.CallRinging, Number: "+4930901820", Agent: "rui@example.com"})
		send(api.CallEvent{CallID: "withheld", Status: api.CallRinging, Number: "anonymous"})
		nextCall("")

		refused := api.CallEvent{CallID: "refused", Status: api.CallRinging}
		branch.postCallEvent(t, api.PhoneLine{Name: line.Name, Secret: foreign.Secret}, time.Time{}, refused, http.StatusUnauthorized)
		branch.postCallEvent(t, line, time.Now().Add(-6*time.Minute), refused, http.StatusUnauthorized)
		branch.postCallEvent(t, api.PhoneLine{Name: line.Name, Secret: foreign.Secret}, time.Now(), refused, http.StatusUnauthorized)
		branch.postCallEvent(t, foreign, time.Now(), refused, http.StatusNotFound)
		branch.wantRefusalCount(t, "lisbon", crm.CodeUnauthorized, 3)

		passTime(time.Second) // the alert is committed
		branch.stop()
		passTime(time.Second)
		branch = startNode(t, branch.settings)
		eventually(t, branch.app.Ready)
		if body := branch.postCallEvent(t, line, time.Now(), refused, http.StatusServiceUnavailable); !strings.Contains(body, "bearer token") {
			t.Errorf("got %s, want the advice to use a bearer token", body)
		}
		branch.wantRefusalCount(t, "lisbon", "keys_missing", 1)
		signed = time.Time{} // the branch now has no keys to check a signature
		nextCall = listenForCalls(t, as(anaID))
		send(ringing)
		send(api.CallEvent{CallID: "1", Status: api.CallAnswered, Agent: "ana@example.com", At: start.Add(5 * time.Second)})
		send(api.CallEvent{CallID: "1", Status: api.CallCompleted, At: start.Add(130 * time.Second)})
		send(api.CallEvent{CallID: "missed", Status: api.CallNoAnswer, Agent: "rui@example.com"})
		send(api.CallEvent{CallID: "missed", Status: api.CallRinging, Number: switchboard})
		send(api.CallEvent{CallID: "withheld", Status: api.CallEnded})
		send(api.CallEvent{CallID: "withheld", Status: api.CallAnswered})
		send(api.CallEvent{CallID: "last", Status: api.CallRinging, Number: "sip:+14155550142@pbx"})
		nextCall("+14155550142")

		master = startNode(t, master.settings)
		eventually(t, master.app.Ready)
		master.awaitRecords(t, "activity", 6)
		master.awaitRecords(t, "review", 1)
		master.wantColumn(t, "review", "", "code", "unauthorized", "keys_missing")
		contactCalls := fmt.Sprintf(`contact == %q && owner == %q && result == "reached" && `+
			`duration_seconds == 125 && duration_minutes == 3`, contact, anaID)
		master.wantColumn(t, "activity", contactCalls, "body", "Wants a quote")
		accountCalls := fmt.Sprintf(`account == %q && contact == null && owner == %q`, account, ruiID)
		master.wantColumn(t, "activity", accountCalls, "subject", "Incoming call", "Missed call")
		master.wantColumn(t, "activity", `kind == "task" && done == false`, "number", switchboard)
		wantNoLeaks(t, branch.settings.Dir, line.Secret)
		must(t, master.api.Phone().RemoveLine(ctx, line.Name))
		catchUp(t, branch)
		branch.postCallEvent(t, line, time.Now(), ringing, http.StatusNotFound)
	})
}

func TestPhone_DialsThroughTheProvider(t *testing.T) {
	if testing.Short() {
		t.Skip("runs in real time")
	}
	w, ctx := newWebhookTest(t), t.Context()
	var dialed atomic.Pointer[api.DialRequest]
	provider := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		var in api.DialRequest
		if json.NewDecoder(r.Body).Decode(&in) != nil || !dialed.CompareAndSwap(nil, &in) {
			out.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	defer provider.Close()
	_, agent := w.userAtSite(t, "sales", w.id.Site)
	_, other := w.userAtSite(t, "service", w.id.Site)
	line, err := w.api.Phone().SaveLine(ctx, api.PhoneLine{
		Name:          "sales",
		Agents:        []string{"sales@example.com"},
		PhoneSettings: api.PhoneSettings{Provider: "generic", DialURL: provider.URL},
	})
	must(t, err)
	w.mustCreate(t, "contact", api.Fields{"last_name": "Costa", "phone": "030 901820", "do_not_call": true})
	wantError := func(cl *client.Client, number string, code crm.Code) {
		t.Helper()
		_, err := cl.Phone().Dial(ctx, number)
		wantCode(t, err, code)
	}
	wantError(other, "+14155550142", crm.CodeForbidden)
	wantError(agent, "+4930901820", api.CodeDoNotCall)
	wantError(agent, "112", crm.CodeInvalid)
	_, err = agent.Phone().Dial(ctx, "+1 415 555 0142")
	if must(t, err); dialed.Load().Number != "+14155550142" {
		t.Errorf("the provider got %+v", dialed.Load())
	}
	w.postCallEvent(t, line, w.app.Now(), api.CallEvent{CallID: dialed.Load().CallID, Status: api.CallBusy}, http.StatusOK)
	wantError(agent, "+14155550142", api.CodeCallFailed)
	line.DialURL = "http://10.0.0.1/dial"
	_, err = w.api.Phone().SaveLine(ctx, line)
	must(t, err)
	wantError(agent, "+14155550142", "network_refused")
	w.wantColumn(t, "activity", "", "result", "busy", "failed", "failed")
}

func TestPhone_ConcurrentEventsAtSeveralMasters(t *testing.T) {
	if testing.Short() {
		t.Skip("starts three masters")
	}
	inVirtualTime(t, func(t *testing.T) {
		nodes := newMasterTrio(t).nodes
		nodes[0].userAtSite(t, "sales", nodes[0].id.Site)
		eventually(t, nodes[0].keys.CheckCanEncrypt)
		line, err := nodes[0].api.Phone().SaveLine(t.Context(), api.PhoneLine{
			Name:          "sales",
			Agents:        []string{"sales@example.com"},
			PhoneSettings: api.PhoneSettings{Provider: "generic"},
		})
		must(t, err)
		var wg sync.WaitGroup
		passTime(10 * time.Second)
		for call := range 3 {
			for i, status := range []api.CallStatus{api.CallRinging, api.CallNoAnswer, api.CallEnded} {
				wg.Go(func() {
					nodes[(call+i)%3].postCallEvent(t, line, time.Now(), api.CallEvent{CallID: fmt.Sprint(call), Status: status}, http.StatusOK)
				})
			}
		}
		wg.Wait()
		catchUp(t, nodes[0])
		nodes[0].wantColumn(t, "activity", "", "call_status", "no_answer", "no_answer", "no_answer", "", "", "")
		nodes[0].wantColumn(t, "review", "", "message")
	})
}

func TestPhone_CallAtAMasterReachesTheBranch(t *testing.T) {
	if testing.Short() {
		t.Skip("starts two nodes")
	}
	inVirtualTime(t, func(t *testing.T) {
		master, branch := newPair(t)
		eventually(t, master.keys.CheckCanEncrypt)
		ana := addSalesUser(t, master, branch, "ana@example.com")
		master.mustPatch(t, "user", ana, api.Fields{"time_zone": "Pacific/Honolulu"})
		line, err := master.api.Phone().SaveLine(t.Context(), api.PhoneLine{
			Name:          "sales",
			Site:          "lisbon",
			Agents:        []string{"ana@example.com"},
			PhoneSettings: api.PhoneSettings{Provider: "generic"},
		})
		must(t, err)
		master.postCallEvent(t, line, time.Now(), api.CallEvent{CallID: "1", Status: api.CallNoAnswer, Agent: "reception"}, http.StatusOK)
		catchUp(t, branch)
		branch.wantColumn(t, "activity", "", "owner", "", ana)
		branch.wantColumn(t, "activity", `kind == "task"`, "due_date", "1999-12-31") // it is January 1 in UTC
	})
}
