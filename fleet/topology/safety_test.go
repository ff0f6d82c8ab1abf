package topology

import (
	"strings"
	"testing"
)

func TestCheck_NamesTheStepAndTheRule(t *testing.T) {
	app := []string{"app"}
	from := Fleet{Sites: map[string][]string{"a": nil, "b": nil, "c": nil, "porto": app, "rome": app}, Masters: []string{"a", "b", "c"}, Leader: "a",
		Holds: map[string][]string{"porto": {"pt"}, "rome": {"it"}}}
	r := Residency{Zone: map[string]string{"ohio": "us"}, Allowed: map[string][]string{"pt": {"eu"}}}
	add := Step{Action: Add, Site: "ohio"}
	for want, steps := range map[string][]Step{
		"step 1, demote b: quorum":                         {{Action: Demote, Site: "b"}, {Action: Promote, Site: "b"}},
		"survival: 1 sites would serve app":                {{Action: Stop, Site: "rome", Role: "app"}},
		"step 3, stop app at rome: survival: no site":      {add, {Action: Start, Site: "ohio", Role: "app"}, {Action: Stop, Site: "rome", Role: "app"}},
		"step 1, drain porto: survival":                    {{Action: Drain, Site: "porto"}},
		"step 2, warm ohio (pt): residency":                {add, {Action: Warm, Site: "ohio", Territories: []string{"pt"}}},
		"step 1, add ohio (master): residency":             {{Action: Add, Site: "ohio", Master: true}},
		"remove ohio: the node is not drained":             {add, {Action: Remove, Site: "ohio"}},
		"last step, ohio has a replica instead of no node": {add, {Action: Warm, Site: "ohio", Territories: []string{"it"}}},
	} {
		if err := Check(from, from, steps, r); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: %v, want %s", steps, err, want)
		}
	}
}
