package phone

import (
	"maps"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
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

var stateFields = []string{field.CallStatus, field.At, field.AnsweredAt, field.EndsAt,
	field.DurationSeconds, field.DurationMinutes, field.Result}

func (s state) status() api.CallStatus { return api.CallStatus(s[field.CallStatus].Str()) }

func (s state) unanswered() bool {
	return !s[field.Result].IsNull() && s[field.Result].Str() != "reached"
}

// with returns the state after an event, whose time must be set. Applying an event again changes nothing.
func (s state) with(ev api.CallEvent) state {
	s = maps.Clone(s)
	setEarliest := func(name string) {
		if at := crm.InstantValue(ev.At); s[name].IsNull() || crm.Compare(at, s[name]) < 0 {
			s[name] = at
		}
	}
	setEarliest(field.At)
	if ev.Status == api.CallAnswered {
		setEarliest(field.AnsweredAt)
	}
	if rank(ev.Status) > rank(s.status()) {
		s[field.CallStatus], s[field.EndsAt], s[field.DurationSeconds] = crm.ChoiceValue(string(ev.Status)), crm.Value{}, crm.Value{}
	}
	if ev.Status == s.status() && !isLive(ev.Status) {
		setEarliest(field.EndsAt)
		if ev.Seconds != nil {
			s[field.DurationSeconds] = crm.IntegerValue(*ev.Seconds)
		}
	}
	answered := !s[field.AnsweredAt].IsNull()
	if answered && !s[field.EndsAt].IsNull() && s[field.DurationSeconds].IsNull() {
		s[field.DurationSeconds] = crm.IntegerValue(max(0, int64(s[field.EndsAt].Time().Sub(s[field.AnsweredAt].Time())/time.Second)))
	}
	s[field.Result], s[field.DurationMinutes] = crm.ChoiceValue(outcomes[s.status()]), crm.Value{}
	if seconds := s[field.DurationSeconds]; !seconds.IsNull() {
		s[field.DurationMinutes] = crm.IntegerValue((seconds.Int() + 59) / 60)
	}
	if s.status() == api.CallEnded && (answered || s[field.DurationSeconds].Int() > 0) {
		s[field.Result] = crm.ChoiceValue("reached")
	}
	return s
}
