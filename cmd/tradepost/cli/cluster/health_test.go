package cluster

import (
	"slices"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/server/preflight"
)

func TestStatusFindings_AdviseOnSetup(t *testing.T) {
	findings := StatusFindings(api.Status{Ready: true, FieldEncryption: true, MasterStatus: &api.MasterStatus{NoRecoveryKey: true}}, noon)
	for check, want := range map[string]preflight.Severity{
		"node": preflight.Good, "recovery key": preflight.Warning, "backup": preflight.Warning, "encrypted fields": "",
	} {
		if got := severityOf(findings, check); got != want {
			t.Errorf("%s is %q, want %q", check, got, want)
		}
	}
}

func severityOf(findings []preflight.Finding, check string) preflight.Severity {
	if i := slices.IndexFunc(findings, func(f preflight.Finding) bool { return f.Check == check }); i >= 0 {
		return findings[i].Severity
	}
	return ""
}

func TestOrgFindings(t *testing.T) {
	var got []string
	for _, f := range orgFindings([]api.Org{
		{Name: "new", State: api.OrgActive, CreatedAt: time.Unix(1800000000-5, 0)},
		{Name: "idle", State: api.OrgActive, Usage: api.OrgUsage{BackedUp: true}},
		{Name: "unpaid", State: api.OrgSuspended},
		{Name: "gone", State: api.OrgMoved},
		{Name: "large", State: api.OrgSuspended, Reason: "quota"},
		{Name: "acme", State: api.OrgActive, Problems: []string{"branch lisbon: unreachable"}},
	}, time.Unix(1800000000, 0)) {
		got = append(got, f.Detail)
	}
	want := []string{"suspended; quota", "active; branch lisbon: unreachable", "no backup of acme in the last 36 hours"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestHostFindings_FailedOrganization(t *testing.T) {
	s := api.Status{Role: api.RoleHost, Site: "example.com", Health: api.Healthy}
	got := HostFindings(s, []api.Org{{Name: "acme", State: api.OrgFailed, Reason: "damaged"}, {State: api.OrgSuspended}}, noon)
	if got[0].Detail != "host at example.com has 1 failed organization" || severityOf(got, "organization acme") != preflight.Warning {
		t.Errorf("got %+v", got)
	}
}
