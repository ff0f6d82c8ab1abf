package phone

import (
	"encoding/xml"
	"fmt"
	"maps"
	"net/textproto"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// wantInAnyOrder checks the result and the seconds after every permutation of the events, and after a replay of each.
func wantInAnyOrder(t *testing.T, want string, events ...api.CallEvent) {
	t.Helper()
	var visit func(s state, rest []api.CallEvent)
	visit = func(s state, rest []api.CallEvent) {
		for i, ev := range rest {
			visit(s.with(ev), slices.Delete(slices.Clone(rest), i, i+1))
		}
		if len(rest) > 0 {
			return
		}
		if got := fmt.Sprint(s["result"].Str(), " ", s["duration_seconds"].Int()); got != want {
			t.Fatalf("%+v: got %s, want %s", events, got, want)
		}
		for _, ev := range events {
			if ev.At = ev.At.Add(time.Hour); !maps.EqualFunc(s.with(ev), s, crm.Value.Equal) {
				t.Fatalf("a replay of %+v changes %v", ev, s)
			}
		}
	}
	visit(state{}, events)
}

func TestState_IgnoresOrderAndReplays(t *testing.T) {
	at := func(second int64, s api.CallStatus) api.CallEvent {
		return api.CallEvent{Status: s, At: time.Unix(1e9+second, 0)}
	}
	wantInAnyOrder(t, "reached 65", at(0, "ringing"), at(5, "answered"), at(70, "ended"))
	wantInAnyOrder(t, "reached 50", at(0, "ringing"), at(9, "busy"), at(20, "answered"), at(70, "completed"), at(75, "ended"))
	wantInAnyOrder(t, "no_answer 0", at(0, "ringing"), at(30, "ended"))
	wantInAnyOrder(t, "left_message 0", at(0, "ringing"), at(30, "no_answer"), at(60, "voicemail"))
}

func TestTwilio_CombinesTheLegsOfACall(t *testing.T) {
	const parent, leg = "CallSid=CA1&CallStatus=", "CallSid=CA2&ParentCallSid=CA1&CallStatus="
	for want, callbacks := range map[string][]string{
		"reached 42": {
			parent + "ringing",
			leg + "no-answer",
			leg + "in-progress",
			leg + "completed&CallDuration=42",
			parent + "completed&DialCallStatus=completed&DialCallDuration=42",
			parent + "completed&CallDuration=50",
		},
		"no_answer 0": {parent + "ringing", leg + "busy", parent + "in-progress&DialCallStatus=no-answer", parent + "completed&CallDuration=30"},
		"reached 7":   {parent + "completed&CallDuration=7"},
	} {
		var events []api.CallEvent
		for _, text := range callbacks {
			form, _ := url.ParseQuery(text + "&From=%2B266696687&Timestamp=Tue, 01 Sep 2026 10:00:00 %2B0000")
			if ev := twilioEvent(form, ""); ev != nil {
				if events = append(events, *ev); ev.CallID != "CA1" || ev.Number != "" || ev.At.IsZero() {
					t.Errorf("%s: got %+v", text, ev)
				}
			}
		}
		wantInAnyOrder(t, want, events...)
	}
}

var twilioLine = &line{
	name:          "sales",
	agents:        []agent{{number: "+351910000001"}},
	PhoneSettings: api.PhoneSettings{PublicURL: "https://crm.example.com", AccountSID: "AC1"},
}

type twiml struct {
	Dial struct {
		Action string `xml:"action,attr"`
		Number string
	}
}

func TestTwilio_VerifiesSignatures(t *testing.T) {
	const address = "https://crm.example.com/phone/sales?a=1"
	const body = "From=%2B351211234567&CallSid=CA1&CallStatus=ringing&Direction=inbound&CallerName=Jo%C3%A3o+%26+Filhos&Empty=&Tag=b&Tag=a&Tag=b"
	// Computed by the npm package twilio 6.3.1, without and with the port.
	for _, signature := range []string{"3c6ftrQkm8DFhHiHplQeeuyrSB8=", "EAihd2DqrEE1OvAuVrhLvswVWvA="} {
		header := textproto.MIMEHeader{"X-Twilio-Signature": {signature}}
		ev, reply, err := twilio{}.receive(twilioLine, "12345", message{address, header, []byte(body)}, time.Time{})
		var doc twiml
		if err != nil || ev.Number != "+351211234567" || xml.Unmarshal(reply.Content, &doc) != nil || doc.Dial.Number != "+351910000001" {
			t.Errorf("got %+v, %s, %v", ev, reply.Content, err)
		}
		for _, forged := range []message{
			{address, nil, []byte(body)},
			{address + "&call=1", header, []byte(body)},
			{address, header, []byte(strings.Replace(body, "CA1", "CA2", 1))},
		} {
			if _, _, err := (twilio{}).receive(twilioLine, "12345", forged, time.Time{}); err != errSignature {
				t.Errorf("%s: got %v", forged, err)
			}
		}
	}
}

func TestTwilio_CallbacksOfADialedCallKeepItsID(t *testing.T) {
	m, err := twilio{}.dial(twilioLine, "12345", api.DialRequest{CallID: "ours", Number: "+4930901820", AgentNumber: "+351910000001"}, time.Time{})
	form, _ := url.ParseQuery(string(m.body))
	var doc twiml
	if err != nil || form.Get("To") != "+351910000001" || xml.Unmarshal([]byte(form.Get("Twiml")), &doc) != nil || doc.Dial.Number != "+4930901820" {
		t.Fatalf("got %s, %v", m, err)
	}
	callback := url.Values{"CallSid": {"CA1"}, "DialCallStatus": {"busy"}}
	header := textproto.MIMEHeader{"X-Twilio-Signature": {twilioSignature("12345", doc.Dial.Action, callback)}}
	signed := message{doc.Dial.Action, header, []byte(callback.Encode())}
	ev, _, err := twilio{}.receive(twilioLine, "12345", signed, time.Time{})
	if err != nil || ev.CallID != "ours" || ev.Status != api.CallBusy {
		t.Errorf("got %+v, %v", ev, err)
	}
}
