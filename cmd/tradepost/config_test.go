package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli/agent"
)

func TestConfig_Origins(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "tradepost.yaml")
	must(t, os.WriteFile(file, []byte("dir: here\ncity: Porto\nbackup:\n  every: 6h\n"), 0o600))
	var listing cli.Listing[agent.SettingOutput]
	must(t, json.Unmarshal([]byte(mustRun(t, nil, "node", "config", "show", "--config", file, "-o", "json")), &listing))
	got := map[string]agent.SettingOutput{}
	for _, x := range listing.Items {
		got[x.Key] = x
	}
	for _, want := range []agent.SettingOutput{
		{Key: "dir", Value: "nowhere", Origin: "$TRADEPOST_DIR"},
		{Key: "backup.every", Value: "6h0m0s", Origin: file + ":4"},
		{Key: "backup.keep.last", Value: 4.0, Origin: "default"},
	} {
		if got[want.Key] != want {
			t.Errorf("got %+v, want %+v", got[want.Key], want)
		}
	}
	for text, wantErr := range map[string]string{
		"\nlog_level: far":     "log_level (" + file + ":2)",
		"\n\nlog_levell: info": "line 3",
		"a: &a {b: *a}":        "unknown setting a",
		"[":                    "line 1",
	} {
		must(t, os.WriteFile(file, []byte(text), 0o600))
		if r := tradepost(t, nil, "", "node", "config", "show", "--config", file); r.code != cli.ExitUsage || !strings.Contains(r.stderr, wantErr) {
			t.Errorf("%q: %+v", text, r)
		}
	}
}

// Every default and enum value in the JSON Schema is valid, and a file that lists the defaults changes
// nothing.
func TestConfig_SchemaMatchesSettings(t *testing.T) {
	t.Parallel()
	type schema struct {
		Default    any
		Enum       []string
		Properties map[string]schema
	}
	var root schema
	must(t, json.Unmarshal([]byte(mustRun(t, nil, "node", "config", "schema")), &root))
	var defaults func(schema) any
	defaults = func(s schema) any {
		if s.Properties == nil {
			return s.Default
		}
		out := map[string]any{}
		for key, p := range s.Properties {
			out[key] = defaults(p)
		}
		return out
	}
	file := filepath.Join(t.TempDir(), "tradepost.yaml")
	write := func(v any) {
		b, err := json.Marshal(v)
		must(t, err)
		must(t, os.WriteFile(file, b, 0o600))
	}
	write(defaults(root))
	if got, want := mustRun(t, nil, "node", "config", "show", "--config", file), mustRun(t, nil, "node", "config", "show"); got != want {
		t.Errorf("with the schema's defaults:\n%s\nwithout a file:\n%s", got, want)
	}
	if out := mustRun(t, nil, "node", "config", "show", "--config", file, "--origin"); strings.Contains(out, " default") {
		t.Errorf("the schema lacks a setting:\n%s", out)
	}
	for key, p := range root.Properties {
		for _, choice := range p.Enum {
			write(map[string]string{key: choice})
			mustRun(t, nil, "node", "config", "show", "--config", file)
		}
	}
}

// The dry run prevents a restart with a broken configuration.
func TestServe_DryRunRejectsInvalidConfig(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := filepath.Join(dir, "tradepost.yaml")
	for text, wantErr := range map[string]string{
		"web_cert: " + file + "\nweb_key: " + file:                           "PEM",
		"traces: {endpoint: 'http://127.0.0.1:1', authorization_file: gone}": "traces.authorization_file",
		"listen: {gossip: ':7402'}":                                          "advertise.gossip",
		"listen: {gossip: ':7402'}\nadvertise: {gossip: 'hq.example:7402'}":  "advertise.gossip",
		"listen: {gossip: ':7402'}\nadvertise: {gossip: '10.0.0.1:7402'}":    "no node in this directory",
	} {
		must(t, os.WriteFile(file, []byte(text), 0o600))
		if r := tradepost(t, nil, "", "serve", "--config", file, "--dir", dir, "--dry-run"); r.code != cli.ExitUsage || !strings.Contains(r.stderr, wantErr) {
			t.Errorf("%q: %+v", text, r)
		}
	}
}
