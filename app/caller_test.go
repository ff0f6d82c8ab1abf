package app

import (
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

func TestCaller_StepUp(t *testing.T) {
	now := time.Date(2026, 11, 21, 12, 0, 0, 0, time.UTC)
	const user = "ana@example.com"
	for name, tc := range map[string]struct {
		caller                         Caller
		wantSessionCode, wantLoginCode crm.Code
	}{
		"operator token":           {Caller{Actor: "admin"}, "", ""},
		"user token":               {Caller{Actor: user}, "", CodeStepUp},
		"user token after a login": {Caller{Actor: user, AuthenticatedAt: now.Add(-time.Minute)}, "", ""},
		"recent session":           {Caller{Actor: user, Session: "s", AuthenticatedAt: now.Add(-time.Minute)}, "", ""},
		"old session":              {Caller{Actor: user, Session: "s", AuthenticatedAt: now.Add(-RecentLoginWindow)}, CodeStepUp, CodeStepUp},
		"unconfirmed session":      {Caller{Actor: user, Session: "s"}, CodeStepUp, CodeStepUp},
	} {
		if got := crm.CodeOf(tc.caller.RequireRecentSession(now)); got != tc.wantSessionCode {
			t.Errorf("%s: RequireRecentSession = %q, want %q", name, got, tc.wantSessionCode)
		}
		if got := crm.CodeOf(tc.caller.RequireRecentLogin(now)); got != tc.wantLoginCode {
			t.Errorf("%s: RequireRecentLogin = %q, want %q", name, got, tc.wantLoginCode)
		}
	}
}
