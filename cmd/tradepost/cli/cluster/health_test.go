package cluster

import (
	"slices"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/preflight"
)

func TestSymptoms_OfANodeThatIsReady(t *testing.T) {
	branch := func(r server.ReplicaStatus) server.Status {
		return server.Status{Ready: true, Sealing: true, ReplicaStatus: &r}
	}
	if found := Symptoms(branch(server.ReplicaStatus{Connected: true, Lease: &server.LeaseStatus{State: "open"}}), noon); preflight.Worst(found) != preflight.Good {
		t.Errorf("all is well: %+v", found)
	}
	for _, c := range []struct {
		check string
		want  preflight.Grade
		of    server.Status
	}{
		{"line to head office", preflight.Warning, branch(server.ReplicaStatus{})},
		{"line to head office", preflight.Failure, branch(server.ReplicaStatus{Code: crm.CodeFrozen})},
		{"lease", preflight.Failure, branch(server.ReplicaStatus{Lease: &server.LeaseStatus{State: "read_only"}})},
		{"data", preflight.Warning, branch(server.ReplicaStatus{Suspect: []crm.TerritoryID{3}})},
		{"sealed fields", preflight.Warning, server.Status{Ready: true}},
		{"node 4", preflight.Warning, server.Status{Ready: true, MasterStatus: &server.MasterStatus{Leader: 1, Frozen: []master.Frozen{{Node: 4}}}}},
	} {
		if found := Symptoms(c.of, noon); gradeOf(found, c.check) != c.want {
			t.Errorf("want %s about %s, got %+v", c.want, c.check, found)
		}
	}
}

func gradeOf(found []preflight.Finding, check string) preflight.Grade {
	if i := slices.IndexFunc(found, func(f preflight.Finding) bool { return f.Check == check }); i >= 0 {
		return found[i].Grade
	}
	return ""
}
