package main

import (
	"cmp"
	"encoding"
	"encoding/json"
	"path"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/fleet/upgrade"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/debugbundle"
	"github.com/tradepost-crm/tradepost/server/preflight"
)

// TestAllowlistedKeysExist checks that every allowlist pattern matches a JSON key. Otherwise, renaming a
// key would silently redact its value from every debug bundle.
func TestAllowlistedKeysExist(t *testing.T) {
	var settings []string
	for _, s := range new(config.Settings).List() {
		settings = append(settings, s.Key)
	}
	keys := map[string][]string{
		"machine/version.json":   jsonKeys("", reflect.TypeFor[cli.VersionOutput]()),
		"machine/settings.json":  settings,
		"machine/checks.json":    jsonKeys("", reflect.TypeFor[preflight.Finding]()),
		"node/status.json":       jsonKeys("", reflect.TypeFor[api.Status]()),
		"node/nodes.json":        jsonKeys("", reflect.TypeFor[api.Node]()),
		"node/raft.json":         jsonKeys("", reflect.TypeFor[api.Peer]()),
		"node/autopilot.json":    jsonKeys("", reflect.TypeFor[api.AutopilotState]()),
		"node/upgrade.json":      jsonKeys("", reflect.TypeFor[upgrade.Status]()),
		"node/gossip.json":       jsonKeys("", reflect.TypeFor[api.GossipStatus]()),
		"node/certificates.json": jsonKeys("", reflect.TypeFor[api.Certificate]()),
	}
	for file, allowed := range debugbundle.Allowlists {
		for pattern := range strings.FieldsSeq(allowed) {
			if !slices.ContainsFunc(keys[file], func(key string) bool { ok, _ := path.Match(pattern, key); return ok }) {
				t.Errorf("%s: %q matches none of the keys %q", file, pattern, keys[file])
			}
		}
	}
}

// jsonKeys returns the dotted paths, without array indexes, of the scalars in the JSON form of t. Each
// path starts with prefix.
func jsonKeys(prefix string, t reflect.Type) (keys []string) {
	switch p := reflect.PointerTo(t); {
	case p.Implements(reflect.TypeFor[json.Marshaler]()), p.Implements(reflect.TypeFor[encoding.TextMarshaler]()):
		return []string{prefix}
	case t.Kind() == reflect.Pointer, t.Kind() == reflect.Slice:
		return jsonKeys(prefix, t.Elem())
	case t.Kind() == reflect.Map:
		return jsonKeys(prefix+".KEY", t.Elem())
	case t.Kind() != reflect.Struct:
		return []string{prefix}
	}
	for i := range t.NumField() {
		f := t.Field(i)
		switch name, _, _ := strings.Cut(f.Tag.Get("json"), ","); {
		case f.Anonymous && name == "":
			keys = append(keys, jsonKeys(prefix, f.Type)...)
		case f.IsExported() && name != "-":
			keys = append(keys, jsonKeys(strings.TrimPrefix(prefix+"."+cmp.Or(name, f.Name), "."), f.Type)...)
		}
	}
	return keys
}
