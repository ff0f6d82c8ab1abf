package mail

import (
	"net/netip"
	"strconv"
	"testing"

	"github.com/tradepost-crm/tradepost/test/smtpsink"
)

func TestOutcomeOf_TellsRateLimitsFromRefusals(t *testing.T) {
	sink := smtpsink.New(t, nil, false, nil)
	s := &Sender{Settings: Settings{Server: sink.Addr, From: "crm@example.com", Plain: true}}
	s.AllowedNetworks = []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}
	for want, replies := range map[Outcome][]string{
		RateLimited: {
			"421 4.7.0 Try again later, closing connection",
			"421 4.4.2 Message submission rate for this client has exceeded the configured limit",
			"421 Too many concurrent connections",
			"432 4.3.2 STOREDRV.ClientSubmit; sender thread limit exceeded",
			"450 4.7.1 Error: too much mail from 192.0.2.1",
			"451 4.7.500 Server busy",
			"451 4.3.0 Rate limit exceeded",
			"454 Throttling failure: Daily message quota exceeded",
			"550 5.4.5 Daily user sending quota exceeded",
			"550 5.7.0 Daily SMTP relay limit exceeded for user",
			"550 5.7.233 Your tenant exceeded its limit",
			"554 5.2.0 STOREDRV.Submission.Exception:SubmissionQuotaExceededException",
		},
		Deferred: {"450 4.7.1 Greylisted", "451 4.3.0 Local error", "452 4.2.2 Mailbox over quota", "454 4.7.1 Relay access denied"},
		Refused:  {"550 5.1.1 <throttle@example.com> unknown", "552 5.2.2 Quota exceeded", "552 5.3.4 Message size exceeds the send limit"},
		NotSent:  {"421 4.3.2 Shutting down"},
	} {
		for _, reply := range replies {
			code, _ := strconv.Atoi(reply[:3])
			sink.Limit(0, code, reply[4:])
			if err := Send(t.Context(), s, Message{To: []string{"rui@example.com"}, Text: "Hi"}); OutcomeOf(err) != want {
				t.Errorf("%s: got outcome %d (%v), want %d", reply, OutcomeOf(err), err, want)
			}
		}
	}
}
