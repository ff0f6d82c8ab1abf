package channel_test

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
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// postCallEvent signs an event at the given time. For the zero time, it sends the secret as a bearer token.
func postCallEvent(t *testing.T, n *servertest.Node, line api.PhoneLine, signed time.Time, ev api.CallEvent, want int) string {
	t.Helper()
	r, err := client.NewCallEventRequest(t.Context(), n.Client.BaseURL+"/phone/"+line.Name, line.Secret, signed, ev)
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

func wantRefusalCount(t *testing.T, n *servertest.Node, source string, code crm.Code, want int64) {
	t.Helper()
	list, err := n.Client.Channels().Refusals(t.Context())
	for _, r := range list {
		if r.Source == source && r.Code == code && r.Count == want {
			return
		}
	}
	t.Errorf("got the refusals %+v, %v, want %d with %s for %q", list, err, want, code, source)
}

func TestPhone_LogsEachCallOnceAtAnOfflineBranch(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		ctx := t.Context()
		master, branch := servertest.NewPair(t)
		servertest.Eventually(t, branch.Keys().CheckCanEncrypt)
		anaID, ruiID := branch.AddSalesUser(t, master, "ana@example.com"), branch.AddSalesUser(t, master, "rui@example.com")
		shippingID, _ := master.AddUser(t, "shipping", "lisbon")
		_, err := master.Client.Sites().Add(ctx, api.NewSite{Name: "porto", Territories: []string{"iberia"}}, 0)
		must(t, err)
		addLine := func(site string) api.PhoneLine {
			line, err := master.Client.Phone().SaveLine(ctx, api.PhoneLine{
				Name:          site,
				Site:          site,
				Agents:        []string{"ana@example.com", "rui@example.com", "shipping@example.com"},
				PhoneSettings: api.PhoneSettings{Provider: "generic"},
			})
			must(t, err)
			return line
		}
		line, foreign := addLine("lisbon"), addLine("porto")
		servertest.Eventually(t, func() error {
			if lines, err := branch.Client.Phone().Lines(ctx); len(lines) != 1 || lines[0].Secret != "" {
				return fmt.Errorf("got %+v, %v, want only the branch's line", lines, err)
			}
			return nil
		})
		as := func(user string) *client.Client {
			token, err := branch.Client.Users().CreateToken(ctx, "user", user)
			must(t, err)
			return &client.Client{BaseURL: branch.Client.BaseURL, Token: token.Token}
		}
		master.Stop()
		const direct, switchboard = "+351211234567", "+351217654321"
		account := branch.Create(t, "account", api.Fields{"name": "Borealis"})
		contact := branch.Create(t, "contact", api.Fields{"last_name": "Costa", "account": account, "phone": "211 234 567", "mobile_phone": switchboard})
		branch.Create(t, "contact", api.Fields{"last_name": "Dias", "account": account, "phone": switchboard})
		signed := time.Now()
		send := func(ev api.CallEvent) {
			var wg sync.WaitGroup
			for range 3 {
				wg.Go(func() { postCallEvent(t, branch, line, signed, ev, http.StatusOK) })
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
		postCallEvent(t, branch, api.PhoneLine{Name: line.Name, Secret: foreign.Secret}, time.Time{}, refused, http.StatusUnauthorized)
		postCallEvent(t, branch, line, time.Now().Add(-6*time.Minute), refused, http.StatusUnauthorized)
		postCallEvent(t, branch, api.PhoneLine{Name: line.Name, Secret: foreign.Secret}, time.Now(), refused, http.StatusUnauthorized)
		postCallEvent(t, branch, foreign, time.Now(), refused, http.StatusNotFound)
		wantRefusalCount(t, branch, "lisbon", crm.CodeUnauthorized, 3)

		servertest.PassTime(time.Second) // the alert is committed
		branch.Stop()
		servertest.PassTime(time.Second)
		branch = servertest.Start(t, branch.Settings)
		servertest.Eventually(t, branch.App().Ready)
		if body := postCallEvent(t, branch, line, time.Now(), refused, http.StatusServiceUnavailable); !strings.Contains(body, "bearer token") {
			t.Errorf("got %s, want the advice to use a bearer token", body)
		}
		wantRefusalCount(t, branch, "lisbon", "keys_missing", 1)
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

		master = servertest.Start(t, master.Settings)
		servertest.Eventually(t, master.App().Ready)
		master.AwaitRecords(t, "activity", 6)
		master.AwaitRecords(t, "review", 1)
		master.WantColumn(t, "review", "", "code", "unauthorized", "keys_missing")
		contactCalls := fmt.Sprintf(`contact == %q && owner == %q && result == "reached" && `+
			`duration_seconds == 125 && duration_minutes == 3`, contact, anaID)
		master.WantColumn(t, "activity", contactCalls, "body", "Wants a quote")
		accountCalls := fmt.Sprintf(`account == %q && contact == null && owner == %q`, account, ruiID)
		master.WantColumn(t, "activity", accountCalls, "subject", "Incoming call", "Missed call")
		master.WantColumn(t, "activity", `kind == "task" && done == false`, "number", switchboard)
		servertest.WantNoLeaks(t, branch.Settings.Dir, line.Secret)
		must(t, master.Client.Phone().RemoveLine(ctx, line.Name))
		branch.CatchUp(t)
		postCallEvent(t, branch, line, time.Now(), ringing, http.StatusNotFound)
	})
}

func TestPhone_DialsThroughTheProvider(t *testing.T) {
	if testing.Short() {
		t.Skip("runs in real time")
	}
	w, ctx := servertest.NewStandalone(t), t.Context()
	var dialed atomic.Pointer[api.DialRequest]
	provider := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		var in api.DialRequest
		if json.NewDecoder(r.Body).Decode(&in) != nil || !dialed.CompareAndSwap(nil, &in) {
			out.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	defer provider.Close()
	_, agent := w.AddUser(t, "sales", w.Identity().Site)
	_, other := w.AddUser(t, "service", w.Identity().Site)
	line, err := w.Client.Phone().SaveLine(ctx, api.PhoneLine{
		Name:          "sales",
		Agents:        []string{"sales@example.com"},
		PhoneSettings: api.PhoneSettings{Provider: "generic", DialURL: provider.URL},
	})
	must(t, err)
	w.Create(t, "contact", api.Fields{"last_name": "Costa", "phone": "030 901820", "do_not_call": true})
	wantError := func(cl *client.Client, number string, code crm.Code) {
		t.Helper()
		_, err := cl.Phone().Dial(ctx, number)
		servertest.WantCode(t, err, code)
	}
	wantError(other, "+14155550142", crm.CodeForbidden)
	wantError(agent, "+4930901820", api.CodeDoNotCall)
	wantError(agent, "112", crm.CodeInvalid)
	_, err = agent.Phone().Dial(ctx, "+1 415 555 0142")
	if must(t, err); dialed.Load().Number != "+14155550142" {
		t.Errorf("the provider got %+v", dialed.Load())
	}
	postCallEvent(t, w.Node, line, w.App().Now(), api.CallEvent{CallID: dialed.Load().CallID, Status: api.CallBusy}, http.StatusOK)
	wantError(agent, "+14155550142", api.CodeCallFailed)
	line.DialURL = "http://10.0.0.1/dial"
	_, err = w.Client.Phone().SaveLine(ctx, line)
	must(t, err)
	wantError(agent, "+14155550142", "network_refused")
	w.WantColumn(t, "activity", "", "result", "busy", "failed", "failed")
}

func TestPhone_ConcurrentEventsAtSeveralMasters(t *testing.T) {
	if testing.Short() {
		t.Skip("starts three masters")
	}
	servertest.InVirtualTime(t, func(t *testing.T) {
		nodes := servertest.NewTrio(t).Nodes
		nodes[0].AddUser(t, "sales", nodes[0].Identity().Site)
		servertest.Eventually(t, nodes[0].Keys().CheckCanEncrypt)
		line, err := nodes[0].Client.Phone().SaveLine(t.Context(), api.PhoneLine{
			Name:          "sales",
			Agents:        []string{"sales@example.com"},
			PhoneSettings: api.PhoneSettings{Provider: "generic"},
		})
		must(t, err)
		var wg sync.WaitGroup
		servertest.PassTime(10 * time.Second)
		for call := range 3 {
			for i, status := range []api.CallStatus{api.CallRinging, api.CallNoAnswer, api.CallEnded} {
				wg.Go(func() {
					postCallEvent(t, nodes[(call+i)%3], line, time.Now(), api.CallEvent{CallID: fmt.Sprint(call), Status: status}, http.StatusOK)
				})
			}
		}
		wg.Wait()
		nodes[0].CatchUp(t)
		nodes[0].WantColumn(t, "activity", "", "call_status", "no_answer", "no_answer", "no_answer", "", "", "")
		nodes[0].WantColumn(t, "review", "", "message")
	})
}

func TestPhone_CallAtAMasterReachesTheBranch(t *testing.T) {
	if testing.Short() {
		t.Skip("starts two nodes")
	}
	servertest.InVirtualTime(t, func(t *testing.T) {
		master, branch := servertest.NewPair(t)
		servertest.Eventually(t, master.Keys().CheckCanEncrypt)
		ana := branch.AddSalesUser(t, master, "ana@example.com")
		master.Patch(t, "user", ana, api.Fields{"time_zone": "Pacific/Honolulu"})
		line, err := master.Client.Phone().SaveLine(t.Context(), api.PhoneLine{
			Name:          "sales",
			Site:          "lisbon",
			Agents:        []string{"ana@example.com"},
			PhoneSettings: api.PhoneSettings{Provider: "generic"},
		})
		must(t, err)
		postCallEvent(t, master, line, time.Now(), api.CallEvent{CallID: "1", Status: api.CallNoAnswer, Agent: "reception"}, http.StatusOK)
		branch.CatchUp(t)
		branch.WantColumn(t, "activity", "", "owner", "", ana)
		branch.WantColumn(t, "activity", `kind == "task"`, "due_date", "1999-12-31") // it is January 1 in UTC
	})
}
