package cluster

import (
	"slices"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/preflight"
)

func TestStatusFindings_ReadyNode(t *testing.T) {
	replicaStatus := func(r api.ReplicaStatus) api.Status {
		return api.Status{Ready: true, FieldEncryption: true, ReplicaStatus: &r}
	}
	healthy := replicaStatus(api.ReplicaStatus{Connected: true, Lease: &api.LeaseStatus{State: "open"}})
	if findings := StatusFindings(healthy, noon); preflight.WorstSeverity(findings) != preflight.Good {
		t.Errorf("healthy replica: got %+v, want only good findings", findings)
	}
	for _, c := range []struct {
		check  string
		want   preflight.Severity
		status api.Status
	}{
		{"connection to masters", preflight.Warning, replicaStatus(api.ReplicaStatus{Sync: api.SyncStatus{State: api.SyncOffline}})},
		{"connection to masters", preflight.Failure, replicaStatus(api.ReplicaStatus{Sync: api.SyncStatus{State: api.SyncOffline}, Code: crm.CodeFrozen})},
		{"lease", preflight.Warning, replicaStatus(api.ReplicaStatus{Connected: true, Lease: &api.LeaseStatus{State: "expiring"}})},
		{"lease", preflight.Failure, replicaStatus(api.ReplicaStatus{Lease: &api.LeaseStatus{State: "read_only"}})},
		{"data", preflight.Warning, replicaStatus(api.ReplicaStatus{Diverged: []crm.TerritoryID{3}})},
		{"encrypted fields", preflight.Warning, api.Status{Ready: true}},
		{"encrypted fields", preflight.Failure, api.Status{Ready: true, FieldEncryption: true, UnreadableValues: 1}},
		{"encrypted fields", preflight.Failure, api.Status{Ready: true, FieldEncryption: true, OrphanedValues: 1}},
		{"recovery key", preflight.Warning, api.Status{Ready: true, FieldEncryption: true, MasterStatus: &api.MasterStatus{Leader: 1, NoRecoveryKey: true}}},
		{"node 4", preflight.Warning, api.Status{Ready: true, MasterStatus: &api.MasterStatus{Leader: 1, Frozen: []api.FrozenNode{{Node: 4}}}}},
	} {
		if findings := StatusFindings(c.status, noon); severityOf(findings, c.check) != c.want {
			t.Errorf("want %s for check %q, got %+v", c.want, c.check, findings)
		}
	}
}

func severityOf(findings []preflight.Finding, check string) preflight.Severity {
	if i := slices.IndexFunc(findings, func(f preflight.Finding) bool { return f.Check == check }); i >= 0 {
		return findings[i].Severity
	}
	return ""
}
