package plugin

import (
	"os"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

func TestManifest_Validation(t *testing.T) {
	schema, err := crm.NewSchema(1, catalog.Entities()...)
	if err != nil {
		t.Fatal(err)
	}
	const head, lead = "name: a\nversion: 1.0.0\n", "permissions: {lead: {}}\n"
	cases := map[string]string{
		"name: A b\nversion: 1.0.0": "lowercase",
		"name: a":                   "version",
		head + "hoks: []":           "hoks",
		head + "permissions: {user: {write: [roles]}}":                             "cannot use this entity",
		head + "permissions: {permission: {}}":                                     "cannot use this entity",
		head + "permissions: {credential: {}}":                                     "no such entity",
		head + "permissions: {account: {read: [tax_id]}}":                          "encrypted",
		head + "permissions: {account: {read: [nam]}}":                             "no such field",
		head + "permissions: {account: {write: [created_by]}}":                     "set by the system",
		head + "hooks: [{entity: lead, events: [create]}]":                         "to permissions",
		head + lead + "hooks: [{entity: lead, events: [save]}]":                    "events must",
		head + lead + "actions: [{name: a, entity: lead}]":                         "label",
		head + "panels: [{name: a, label: A, entity: lead}]":                       "to permissions",
		head + "entities: [{name: account, fields: [{name: fax, retired: true}]}]": "only add fields",
	}
	for _, example := range Examples {
		text, err := os.ReadFile("examples/" + example + "/" + manifestFile)
		if err != nil {
			t.Fatal(err)
		}
		cases[string(text)] = ""
	}
	for text, want := range cases {
		m, err := parseManifest([]byte(text))
		if err == nil {
			err = m.validate(schema)
		}
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s\ngot %v, want %q", text, err, want)
		}
	}
}
