package phone

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha1"
	"encoding/base64"
	"fmt"
	"html"
	"maps"
	"net/textproto"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// twilio handles the voice webhooks and status callbacks of Twilio (https://www.twilio.com/docs/voice/twiml).
type twilio struct{}

// maxTwilioAgents is the most numbers that one Dial verb can ring.
const maxTwilioAgents = 10

var twilioStatuses = map[string]api.CallStatus{
	"queued":      api.CallRinging,
	"initiated":   api.CallRinging,
	"ringing":     api.CallRinging,
	"in-progress": api.CallAnswered,
	"answered":    api.CallCompleted,
	"completed":   api.CallCompleted,
	"busy":        api.CallBusy,
	"no-answer":   api.CallNoAnswer,
	"canceled":    api.CallNoAnswer,
	"failed":      api.CallFailed,
}

// twilioWithheld spells ANONYMOUS, RESTRICTED, BLOCKED, UNKNOWN and UNAVAILABLE on a keypad.
var twilioWithheld = []string{"+266696687", "+7378742833", "+2562533", "+8656696", "+86282452253"}

func (twilio) check(in api.PhoneLine, agents []agent) error {
	switch i := slices.IndexFunc(agents, func(a agent) bool { return a.number == "" }); {
	case in.PublicURL != "" && strings.Count(in.PublicURL, "/") != 2:
		return app.Invalid("public_url", "give the address at which Twilio reaches the node, without a path, such as https://crm.example.com")
	case in.AccountSID != "" && crm.SplitPhone(in.Number).E164() == "":
		return app.Invalid("number", "to start calls, give the line's number in international format")
	case len(agents) > maxTwilioAgents:
		return app.Invalid("agents", "Twilio rings at most %d agents; add another line for the others", maxTwilioAgents)
	case i >= 0:
		return app.Invalid("agents", "Twilio cannot ring %s; give this user a phone number in international format", agents[i].email)
	}
	return nil
}

// twilioSignature implements https://www.twilio.com/docs/usage/security#validating-requests.
func twilioSignature(token, address string, form url.Values) string {
	mac := hmac.New(sha1.New, []byte(token))
	mac.Write([]byte(address))
	for _, name := range slices.Sorted(maps.Keys(form)) {
		for _, value := range slices.Compact(slices.Sorted(slices.Values(form[name]))) {
			mac.Write([]byte(name + value))
		}
	}
	return base64.StdEncoding.EncodeToString(mac.Sum(nil))
}

func (twilio) receive(l *line, secret string, r message, _ time.Time) (*api.CallEvent, app.File, error) {
	form, formErr := url.ParseQuery(string(r.body))
	u, err := url.Parse(r.url)
	signedFor := func(host string) bool {
		return hmac.Equal([]byte(r.header.Get("X-Twilio-Signature")), []byte(twilioSignature(secret, strings.Replace(r.url, u.Host, host, 1), form)))
	}
	// Twilio signs some requests with the port and others without it.
	if formErr != nil || err != nil || !signedFor(u.Hostname()) && !signedFor(u.Hostname()+":"+cmp.Or(u.Port(), "443")) {
		return nil, app.File{}, errSignature
	}
	ev, twiml := twilioEvent(form, u.Query().Get("call")), "<Response/>"
	if ev != nil && ev.Status == api.CallRinging && form.Get("Direction") == "inbound" {
		var numbers []string
		for _, a := range l.agents {
			numbers = append(numbers, a.number)
		}
		twiml = dialTwiML(r.url, "", numbers...)
	}
	return ev, app.File{Type: "text/xml; charset=utf-8", Content: []byte(twiml)}, nil
}

// twilioEvent returns nil for a callback that says nothing about the call as a whole. dialed is the ID of a call that
// [Service.Dial] started, or "".
func twilioEvent(form url.Values, dialed string) *api.CallEvent {
	ev := api.CallEvent{
		CallID: cmp.Or(dialed, form.Get("ParentCallSid"), form.Get("CallSid")),
		Status: twilioStatuses[form.Get("CallStatus")],
		Number: form.Get("From"),
	}
	ev.At, _ = time.Parse(time.RFC1123Z, form.Get("Timestamp")) // only status callbacks have it
	seconds := form.Get("CallDuration")
	switch {
	case form.Get("DialCallStatus") != "":
		ev.Status, seconds = twilioStatuses[form.Get("DialCallStatus")], form.Get("DialCallDuration")
	case form.Get("ParentCallSid") != "":
		if !isLive(ev.Status) && ev.Status != api.CallCompleted { // another agent may answer
			return nil
		}
		ev.Agent = form.Get("To")
	case ev.Status == api.CallCompleted: // Twilio also reports this if nobody answered a forwarded call
		ev.Status = api.CallEnded
	}
	if n, err := strconv.ParseInt(seconds, 10, 64); err == nil {
		ev.Seconds = &n
	}
	switch {
	case dialed != "": // the activity already has both parties
		ev.Direction, ev.Number, ev.Agent = "out", "", ""
	case form.Get("Direction") == "outbound-api":
		ev.Direction, ev.Number = "out", form.Get("To")
	case slices.Contains(twilioWithheld, ev.Number):
		ev.Number = ""
	}
	return &ev
}

// dialTwiML returns the instructions to ring the numbers at once, and to report the answer and the outcome to callback.
func dialTwiML(callback, callerID string, numbers ...string) string {
	var b strings.Builder
	callback = html.EscapeString(callback)
	fmt.Fprintf(&b, `<Response><Dial answerOnBridge="true" action="%s"`, callback)
	if callerID != "" {
		fmt.Fprintf(&b, ` callerId="%s"`, html.EscapeString(callerID))
	}
	b.WriteString(">")
	for _, number := range numbers {
		if number != "" {
			fmt.Fprintf(&b, `<Number statusCallbackEvent="answered completed" statusCallback="%s">%s</Number>`, callback, html.EscapeString(number))
		}
	}
	return b.String() + "</Dial></Response>"
}

func (twilio) canDial(l *line) bool { return l.AccountSID != "" }

func (twilio) dial(l *line, secret string, call api.DialRequest, _ time.Time) (message, error) {
	if call.AgentNumber == "" {
		return message{}, app.Invalid("phone", "your user has no phone number in international format; ask an administrator to add it")
	}
	callback := l.PublicURL + "/phone/" + l.name + "?call=" + call.CallID
	form := url.Values{
		"To":             {call.AgentNumber},
		"From":           {call.CallerID},
		"StatusCallback": {callback},
		"Twiml":          {dialTwiML(callback, call.CallerID, call.Number)},
	}
	baseURL := strings.TrimRight(cmp.Or(l.DialURL, "https://api.twilio.com"), "/")
	endpoint := baseURL + "/2010-04-01/Accounts/" + url.PathEscape(l.AccountSID) + "/Calls.json"
	header := textproto.MIMEHeader{
		"Content-Type":  {"application/x-www-form-urlencoded"},
		"Authorization": {"Basic " + base64.StdEncoding.EncodeToString([]byte(l.AccountSID+":"+secret))},
	}
	return message{endpoint, header, []byte(form.Encode())}, nil
}
