package httpapi_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// A record version shows that its sender has seen edits only on the timeline and at the node that it
// names, regardless of how high its numbers are.
func TestVersion_CoversOnlyItsTimelineAndNode(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	s.editStore(func(tx *store.Tx) error { // as after a restore; in base 36, the timelines are "10" and "z"
		return tx.SetLineage(crm.Lineage{Timeline: 36, Forks: []crm.Fork{{Timeline: 35, Rev: 5}}})
	})
	for name, c := range map[string]struct {
		version string // REV and SEQ are replaced with the revision and sequence number of the edit that created the record
		outcome string
	}{
		"current timeline":                         {"10-REV", "accepted"},
		"previous timeline":                        {"z-REV", "merged"},
		"unknown timeline":                         {"11-REV", "merged"},
		"own edit":                                 {"10-1-1.SEQ", "accepted"},
		"another node's edit":                      {"10-1-9.SEQ", "merged"},
		"own edit, previous timeline":              {"z-1-1.SEQ", "accepted"},
		"own edit, unknown timeline":               {"11-1-1.SEQ", "merged"},
		"current revision and another node's edit": {"10-REV-9.SEQ", "accepted"},
	} {
		t.Run(name, func(t *testing.T) {
			created := s.mustCreate(t, "account", api.Fields{"name": "Acme", "rating": "cold"})
			version := strings.NewReplacer("REV", fmt.Sprint(created.Outcome.Rev), "SEQ", fmt.Sprint(created.Seq)).Replace(c.version)
			out, err := s.client.Records().Patch(t.Context(), "account", created.Item.ID, version, api.Fields{"rating": "hot"}, 0)
			must(t, err)
			if out.Outcome.Kind != c.outcome || out.Item.Text("rating") != "hot" {
				t.Errorf("version %s: got %+v %s, want %s", version, out.Outcome, out.Record, c.outcome)
			}
			body := `{"ops":[{"op":"patch","entity":"account","record":"` + created.Item.ID + `","etag":"` + version + `","fields":{"name":"Acme Ltd"}}]}`
			s.run(t, scenario{name: "mutation", method: "POST", path: "/api/v1/mutations", body: body,
				status: 200, want: []string{`"kind":"` + c.outcome + `"`}})
		})
	}
}

// Record versions match the pattern in the OpenAPI document, and the ETag equals the version in the body.
func TestVersion_MatchesOpenAPIPattern(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	created := s.mustCreate(t, "account", api.Fields{"name": "Acme"})
	s.goOffline()
	edited, err := s.client.Records().Patch(t.Context(), "account", created.Item.ID, created.Item.ETag, api.Fields{"rating": "hot"}, 0)
	must(t, err)
	doc := builtinDocument(t)
	found := regexp.MustCompile(`"pattern":"(\^\[0-9a-z\][^"]*)"`).FindStringSubmatch(doc)
	if found == nil {
		t.Fatal("the document has no pattern for record versions")
	}
	pattern := regexp.MustCompile(strings.ReplaceAll(found[1], `\\`, `\`))
	for _, version := range []string{created.Item.ETag, edited.Item.ETag} {
		if !pattern.MatchString(version) {
			t.Errorf("%s does not match %s", version, pattern)
		}
	}
	if pattern.MatchString("1204.7") {
		t.Errorf("a malformed version matches %s", pattern)
	}
	if seqOf(t, edited.Item.ETag) != edited.Seq || !strings.HasPrefix(edited.Item.ETag, created.Item.ETag+"-2.") {
		t.Errorf("a pending edit %d of node 2 on %s gives %s", edited.Seq, created.Item.ETag, edited.Item.ETag)
	}
	s.run(t, scenario{name: "ETag", method: "GET", path: "/api/v1/account/" + created.Item.ID, status: 200,
		want:       []string{`"etag":"` + edited.Item.ETag + `"`},
		wantHeader: map[string]string{"ETag": `"` + edited.Item.ETag + `"`}})
}
