package schemadiff_test

import (
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/schemadiff"
)

func TestNew_Scope(t *testing.T) {
	s := builtinSchema(t)
	p, err := schemadiff.New(s, parseSpec(t, `{"entities": [{"name": "machine"}, {"name": "till", "scope": "site"},
		{"name": "discount", "scope": "company", "fields": [{"name": "account", "kind": "link"}]}]}`))
	if err != nil {
		t.Fatal(err)
	}
	s = schemaAfter(t, s, p)
	if e := s.Entity("machine"); e.Scope != crm.ScopeTerritory || e.Home != crm.HomeRoot {
		t.Errorf("machine has scope %q and home %q, want territory data", e.Scope, e.Home)
	}
	if e := s.Entity("till"); e.Scope != crm.ScopeSite || e.Home != crm.HomeShared || e.Field(crm.SiteField) == nil {
		t.Errorf("till has scope %q and home %q, want shared site settings with a site field", e.Scope, e.Home)
	}
	if e := s.Entity("discount"); e.Scope != crm.ScopeCompany || e.Home != crm.HomeShared || e.Parent != "" {
		t.Errorf("discount has scope %q, home %q and parent %q, want shared company settings", e.Scope, e.Home, e.Parent)
	}
	for entity, want := range map[string]string{
		`{"name": "retention_rule", "scope": "territory"}`:                "built-in entity cannot be changed",
		`{"name": "retention_rule", "scope": null}`:                       "built-in entity cannot be changed",
		`{"name": "machine", "scope": "site"}`:                            "text field named site",
		`{"name": "till", "fields": [{"name": "site", "retired": true}]}`: "text field named site",
		`{"name": "machine", "scope": "world"}`:                           "not territory, site or company",
	} {
		if _, err := schemadiff.New(s, parseSpec(t, `{"entities": [`+entity+`]}`)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error with %q", entity, err, want)
		}
	}
}
