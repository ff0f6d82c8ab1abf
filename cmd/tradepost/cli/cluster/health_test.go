package cluster

import (
	"slices"
	"testing"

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
