package topology

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
)

// No intermediate fleet has fewer voters, or fewer sites with a role, than both the source and the target.
func TestSteps_PreserveQuorumAndRoles(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		from, to := randomFleet(r), randomFleet(r)
		current := from
		for _, s := range Steps(from, to) {
			next, err := current.After(s)
			if err != nil {
				t.Fatalf("from %v to %v: %v", from, to, err)
			}
			current = next
			for _, role := range []string{"application", "platform"} {
				if current.countRole(role) < min(from.countRole(role), to.countRole(role)) {
					t.Fatalf("from %v to %v: after %v %s has %d sites", from, to, s, role, current.countRole(role))
				}
			}
			if len(current.Masters) < min(len(from.Masters), len(to.Masters)) || !slices.Contains(current.Masters, current.Leader) {
				t.Fatalf("from %v to %v: after %v masters are %v, led by %s", from, to, s, current.Masters, current.Leader)
			}
		}
		same := maps.EqualFunc(current.Sites, to.Sites, func(a, b []string) bool { return len(difference(a, b))+len(difference(b, a)) == 0 })
		if !same || current.Leader != to.Leader || len(difference(current.Masters, to.Masters))+len(difference(to.Masters, current.Masters)) > 0 {
			t.Fatalf("from %v: got %v, want %v", from, current, to)
		}
	}
}

func randomFleet(r *rand.Rand) Fleet {
	f := Fleet{Sites: map[string][]string{}}
	names := []string{"lisbon", "madrid", "paris", "sydney", "tokyo", "lagos"}
	r.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	for i, name := range names[:3+r.IntN(4)] {
		f.Sites[name] = nil
		for _, role := range []string{"application", "platform"} {
			if i == 0 || r.IntN(2) == 0 {
				f.Sites[name] = append(f.Sites[name], role)
			}
		}
	}
	f.Masters = slices.Clone(names[:1+2*r.IntN(2)])
	f.Leader = f.Masters[r.IntN(len(f.Masters))]
	return f
}

func TestAfter_RejectsUnsafeSteps(t *testing.T) {
	f := Fleet{Sites: map[string][]string{"lisbon": {"application"}, "paris": nil}, Masters: []string{"lisbon", "paris"}, Leader: "lisbon"}
	for _, s := range []Step{
		{Action: Stop, Site: "lisbon", Role: "application"}, {Action: Demote, Site: "lisbon"}, {Action: Remove, Site: "paris"},
		{Action: Add, Site: "paris"}, {Action: Promote, Site: "tokyo"}, {Action: Start, Site: "lisbon", Role: "application"}, {Action: "dance", Site: "paris"},
	} {
		if _, err := f.After(s); err == nil {
			t.Errorf("%v succeeded, want an error", s)
		}
	}
}

func TestSteps_KeepDrainedNodesDrained(t *testing.T) {
	from := Fleet{Sites: map[string][]string{"a": nil}, Holds: map[string][]string{"a": {"es", "pt"}}, Drained: []string{"a"}}
	to := from.Clone()
	to.Holds["a"] = []string{"es"}
	if err := Check(from, to, Steps(from, to), Residency{}); err != nil {
		t.Error(err)
	}
}
