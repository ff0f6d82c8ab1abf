package phone

import (
	"maps"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// statuses lists the states in order of precedence. A call has the highest one that was reported, so the order of the
// reports does not matter.
var statuses = []api.CallStatus{
	api.CallRinging, api.CallAnswered, api.CallEnded, api.CallFailed,
	api.CallBusy, api.CallNoAnswer, api.CallVoicemail, api.CallCompleted,
}

var outcomes = map[api.CallStatus]string{api.CallAnswered: "reached", api.CallCompleted: "reached", api.CallEnded: "no_answer",
	api.CallFailed: "failed", api.CallBusy: "busy", api.CallNoAnswer: "no_answer", api.CallVoicemail: "left_message"}

const maxSeconds = 7 * 24 * 60 * 60

func rank(s api.CallStatus) int { return slices.Index(statuses, s) }

func isLive(s api.CallStatus) bool { return s == api.CallRinging || s == api.CallAnswered }

func checkEvent(ev api.CallEvent) error {
	switch {
	case ev.CallID == "" || len(ev.CallID) > 200:
		return app.Invalid("call_id", "the call ID must have 1 to 200 bytes")
	case rank(ev.Status) < 0:
		return app.Invalid("status", "the status must be one of %v", statuses)
	case ev.Direction != "" && ev.Direction != "in" && ev.Direction != "out":
		return app.Invalid("direction", "the direction must be in or out")
	case ev.Seconds != nil && (*ev.Seconds < 0 || *ev.Seconds > maxSeconds):
		return app.Invalid("duration_seconds", "the duration must be between 0 and %d seconds", maxSeconds)
	}
	return nil
}

// A state holds the fields of an activity that follow from the events of its call. The result is empty while it rings.
type state channel.Values

var stateFields = []string{"call_status", "at", "answered_at", "ends_at", "duration_seconds", "duration_minutes", "result"}

func (s state) status() api.CallStatus { return api.CallStatus(s["call_status"].Str()) }

func (s state) unanswered() bool { return !s["result"].IsNull() && s["result"].Str() != "reached" }

// with returns the state after an event, whose time must be set. Applying an event again changes nothing.
func (s state) with(ev api.CallEvent) state {
	s = maps.Clone(s)
	setEarliest := func(field string) {
		if at := crm.InstantValue(ev.At); s[field].IsNull() || crm.Compare(at, s[field]) < 0 {
			s[field] = at
		}
	}
	setEarliest("at")
	if ev.Status == api.CallAnswered {
		setEarliest("answered_at")
	}
	if rank(ev.Status) > rank(s.status()) {
		s["call_status"], s["ends_at"], s["duration_seconds"] = crm.ChoiceValue(string(ev.Status)), crm.Value{}, crm.Value{}
	}
	if ev.Status == s.status() && !isLive(ev.Status) {
		setEarliest("ends_at")
		if ev.Seconds != nil {
			s["duration_seconds"] = crm.IntegerValue(*ev.Seconds)
		}
	}
	answered := !s["answered_at"].IsNull()
	if answered && !s["ends_at"].IsNull() && s["duration_seconds"].IsNull() {
		s["duration_seconds"] = crm.IntegerValue(max(0, int64(s["ends_at"].Time().Sub(s["answered_at"].Time())/time.Second)))
	}
	s["result"], s["duration_minutes"] = crm.ChoiceValue(outcomes[s.status()]), crm.Value{}
	if seconds := s["duration_seconds"]; !seconds.IsNull() {
		s["duration_minutes"] = crm.IntegerValue((seconds.Int() + 59) / 60)
	}
	if s.status() == api.CallEnded && (answered || s["duration_seconds"].Int() > 0) {
		s["result"] = crm.ChoiceValue("reached")
	}
	return s
}
