package placement

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
)

// Between any two fleets no moment is worse served than the worse of them.
func TestSteps_NoMomentIsWorseThanBothEnds(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		from, to := fleet(r), fleet(r)
		now := from
		for _, s := range Steps(from, to) {
			next, err := now.After(s)
			if err != nil {
				t.Fatalf("from %v to %v: %v", from, to, err)
			}
			now = next
			for _, role := range []string{"application", "platform"} {
				if now.with(role) < min(from.with(role), to.with(role)) {
					t.Fatalf("from %v to %v: after %v %s has %d sites", from, to, s, role, now.with(role))
				}
			}
			if len(now.Masters) < min(len(from.Masters), len(to.Masters)) || !slices.Contains(now.Masters, now.Leader) {
				t.Fatalf("from %v to %v: after %v masters are %v, led by %s", from, to, s, now.Masters, now.Leader)
			}
		}
		same := maps.EqualFunc(now.Sites, to.Sites, func(a, b []string) bool { return len(missing(a, b))+len(missing(b, a)) == 0 })
		if !same || now.Leader != to.Leader || len(missing(now.Masters, to.Masters))+len(missing(to.Masters, now.Masters)) > 0 {
			t.Fatalf("from %v it came to %v, not to %v", from, now, to)
		}
	}
}

func fleet(r *rand.Rand) Fleet {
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

func TestAfter_RefusesWhatWouldHurt(t *testing.T) {
	f := Fleet{Sites: map[string][]string{"lisbon": {"application"}, "paris": nil}, Masters: []string{"lisbon", "paris"}, Leader: "lisbon"}
	for _, s := range []Step{
		{Action: Stop, Site: "lisbon", Role: "application"}, {Action: Demote, Site: "lisbon"}, {Action: Remove, Site: "paris"},
		{Action: Add, Site: "paris"}, {Action: Promote, Site: "tokyo"}, {Action: Start, Site: "lisbon", Role: "application"}, {Action: "dance", Site: "paris"},
	} {
		if _, err := f.After(s); err == nil {
			t.Errorf("%v was done", s)
		}
	}
}

func TestSteps_LeaveDrainedWhatIsToStaySo(t *testing.T) {
	from := Fleet{Sites: map[string][]string{"a": nil}, Holds: map[string][]string{"a": {"es", "pt"}}, Drained: []string{"a"}}
	to := from.Clone()
	to.Holds["a"] = []string{"es"}
	if err := Check(from, to, Steps(from, to), Residency{}); err != nil {
		t.Error(err)
	}
}
