package main

import (
	"encoding/csv"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli/data"
	"github.com/tradepost-crm/tradepost/crm"
)

// TestValidators_EveryChannel checks that the API and an import refuse a bad value with the same
// code and store nothing, and that both accept the row once the value is corrected.
func TestValidators_EveryChannel(t *testing.T) {
	for _, tc := range []struct {
		entity           string
		row              map[string]string
		field, bad, good string
		want             crm.Code
	}{
		{"calendar", map[string]string{"name": "Office"}, "time_zone", "Mars/Olympus", "Europe/Oslo", crm.CodeInvalid},
		{"calendar", map[string]string{"name": "Office"}, "time_zone", "Local", "Europe/Oslo", crm.CodeInvalid},
		{"user", map[string]string{"name": "Bo", "email": "bo@example.com"}, "time_zone", "Mars/Olympus", "Europe/Oslo", crm.CodeInvalid},
		{"saved_view", map[string]string{"name": "Mine"}, "entity", "acount", "account", crm.CodeUnknownEntity},
		{"saved_report", map[string]string{"name": "Total", "measure": "count"}, "entity", "acount", "account", crm.CodeUnknownEntity},
	} {
		t.Run(tc.entity+"/"+tc.bad, func(t *testing.T) {
			t.Parallel()
			for channel, create := range map[string]func(*testing.T, *desk, string, map[string]string) crm.Code{"api": createByAPI, "import": createByImport} {
				d := newDesk(t)
				before := d.newest()
				tc.row[tc.field] = tc.bad
				if got := create(t, d, tc.entity, tc.row); got != tc.want || d.newest() != before {
					t.Errorf("%s: code %q and %d edits, want %q and none", channel, got, d.newest()-before, tc.want)
				}
				tc.row[tc.field] = tc.good
				if got := create(t, d, tc.entity, tc.row); got != "" || d.newest() == before {
					t.Errorf("%s: the corrected row was not stored: %q", channel, got)
				}
			}
		})
	}
}

func createByAPI(t *testing.T, d *desk, entity string, row map[string]string) crm.Code {
	fields := api.Fields{}
	for name, value := range row {
		fields[name] = value
	}
	c := client.Client{BaseURL: d.url, Token: strings.TrimSpace(read(t, d.token))}
	_, err := c.Create(t.Context(), entity, fields, 0)
	return crm.CodeOf(err)
}

func createByImport(t *testing.T, d *desk, entity string, row map[string]string) crm.Code {
	header := slices.Sorted(maps.Keys(row))
	var cells []string
	for _, name := range header {
		cells = append(cells, row[name])
	}
	var file strings.Builder
	must(t, csv.NewWriter(&file).WriteAll([][]string{header, cells}))
	r := tradepost(t, d, "", "import", "-o", "json", entity, csvIn(t, file.String()))
	var out data.ImportText
	if err := json.Unmarshal([]byte(r.stdout), &out); err != nil {
		t.Fatalf("exit %d: %s%s", r.code, r.stdout, r.stderr)
	}
	if len(out.Failures) == 0 {
		return ""
	}
	return out.Failures[0].Code
}
