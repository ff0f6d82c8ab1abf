package main

import "testing"

func TestCampaignCreate_EmptyPurposeNeedsNoConsent(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	createRecord(t, d, "contact", "last_name=Reis", "email=reis@example.com")
	mustRun(t, d, "channel", "campaign", "create", "News")
	wantContains(t, mustRun(t, d, "channel", "campaign", "show", "News"), "recipients: 0")
	mustRun(t, d, "channel", "campaign", "create", "Notice", "--purpose", "")
	wantContains(t, mustRun(t, d, "channel", "campaign", "show", "Notice"), "recipients: 1")
}
