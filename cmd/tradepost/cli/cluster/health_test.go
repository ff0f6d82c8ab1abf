package cluster

import (
	"slices"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/preflight"
)

func TestSymptoms_OfANodeThatIsReady(t *testing.T) {
	branch := func(r api.ReplicaStatus) api.Status {
		return api.Status{Ready: true, Sealing: true, ReplicaStatus: &r}
	}
	if found := Symptoms(branch(api.ReplicaStatus{Connected: true, Lease: &api.LeaseStatus{State: "open"}}), noon); preflight.Worst(found) != preflight.Good {
		t.Errorf("healthy replica: got %+v, want only good findings", found)
	}
	for _, c := range []struct {
		check string
		want  preflight.Grade
		of    api.Status
	}{
		{"connection to masters", preflight.Warning, branch(api.ReplicaStatus{})},
		{"connection to masters", preflight.Failure, branch(api.ReplicaStatus{Code: crm.CodeFrozen})},
		{"lease", preflight.Failure, branch(api.ReplicaStatus{Lease: &api.LeaseStatus{State: "read_only"}})},
		{"data", preflight.Warning, branch(api.ReplicaStatus{Suspect: []crm.TerritoryID{3}})},
		{"encrypted fields", preflight.Warning, api.Status{Ready: true}},
		{"node 4", preflight.Warning, api.Status{Ready: true, MasterStatus: &api.MasterStatus{Leader: 1, Frozen: []api.Frozen{{Node: 4}}}}},
	} {
		if found := Symptoms(c.of, noon); gradeOf(found, c.check) != c.want {
			t.Errorf("want %s for check %q, got %+v", c.want, c.check, found)
		}
	}
}

func gradeOf(found []preflight.Finding, check string) preflight.Grade {
	if i := slices.IndexFunc(found, func(f preflight.Finding) bool { return f.Check == check }); i >= 0 {
		return found[i].Grade
	}
	return ""
}
