package config

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"iter"
	"net"
	"net/netip"
	"os"
	"reflect"
	"strings"
	"time"

	"gopkg.in/yaml.v3"
)

// A Setting is one value of the Settings.
type Setting struct {
	Key      string // as listen.http
	Variable string // of the environment that sets it; "": none
	Field    any    // pointer to it, within the Settings
}

// List returns all settings, in the order of their declaration. A list or a map is one setting.
func (s *Settings) List() []Setting {
	variables := map[any]string{}
	for name, field := range s.environment() {
		variables[field] = name
	}
	var out []Setting
	var walk func(prefix string, v reflect.Value)
	walk = func(prefix string, v reflect.Value) {
		for key, f := range keysOf(v) {
			if f.Kind() == reflect.Struct {
				walk(prefix+key+".", f)
				continue
			}
			field := f.Addr().Interface()
			out = append(out, Setting{prefix + key, variables[field], field})
		}
	}
	walk("", reflect.ValueOf(s).Elem())
	return out
}

// Value returns the setting as a file would have it: of texts, numbers, booleans, []any and map[string]any.
func (s Setting) Value() any { return asInFile(reflect.ValueOf(s.Field).Elem()) }

func asInFile(v reflect.Value) (out any) {
	var n yaml.Node
	err := n.Encode(v.Interface())
	if err == nil {
		err = n.Decode(&out)
	}
	if err != nil {
		panic(fmt.Sprintf("a setting of type %s cannot stand in a file: %v", v.Type(), err))
	}
	return out
}

// keysOf yields the fields of a struct by their keys in a file.
func keysOf(v reflect.Value) iter.Seq2[string, reflect.Value] {
	return func(yield func(string, reflect.Value) bool) {
		for _, f := range reflect.VisibleFields(v.Type()) {
			key, _, _ := strings.Cut(f.Tag.Get("yaml"), ",")
			if key != "" && key != "-" && !yield(key, v.FieldByIndex(f.Index)) {
				return
			}
		}
	}
}

// SettingLines returns the line of each key of a file of settings, such as listen and listen.http.
func SettingLines(path string) (map[string]int, error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, Invalid(path, "the file cannot be read: %v", err)
	}
	var doc yaml.Node
	if err := yaml.Unmarshal(b, &doc); err != nil {
		return nil, Invalid(path, "%s", yamlReason(err))
	}
	lines := map[string]int{}
	var walk func(prefix string, n *yaml.Node)
	walk = func(prefix string, n *yaml.Node) {
		var keys map[string]yaml.Node // decoding follows anchors and merges
		if n.Decode(&keys) != nil || strings.Count(prefix, ".") > maxDepth {
			return
		}
		for key, value := range keys {
			lines[prefix+key] = value.Line
			walk(prefix+key+".", &value)
		}
	}
	walk("", &doc)
	return lines, nil
}

// maxDepth is more than settings are nested: an anchor may hold itself.
const maxDepth = 4

// choices are the values of the settings that have few.
var choices = map[string][]string{
	"preset": {"region", "wide"}, "raft_log": {"wal", "bbolt"}, "log_level": {"debug", "info", "warn", "error"}, "log_format": {"text", "json"},
}

func schemaOf(key string, v reflect.Value, descriptions map[string]string) map[string]any {
	s := map[string]any{"type": "string"}
	element := func() any { return schemaOf(key+".*", reflect.Zero(v.Type().Elem()), descriptions) }
	switch {
	case v.Kind() == reflect.Struct:
		properties := map[string]any{}
		for name, f := range keysOf(v) {
			properties[name] = schemaOf(strings.TrimPrefix(key+"."+name, "."), f, descriptions)
		}
		return map[string]any{"type": "object", "additionalProperties": false, "properties": properties}
	case v.Type() == reflect.TypeFor[time.Duration]():
		s["pattern"] = `^([0-9]+(\.[0-9]+)?(ns|us|ms|s|m|h))+$`
	case v.Kind() == reflect.Slice:
		s["type"], s["items"] = "array", element()
	case v.Kind() == reflect.Map:
		s["type"], s["additionalProperties"] = "object", element()
	case v.Kind() == reflect.Bool:
		s["type"] = "boolean"
	case v.CanInt() || v.CanUint():
		s["type"] = "integer"
	case v.CanFloat():
		s["type"] = "number"
	}
	if !v.IsZero() {
		s["default"] = asInFile(v)
	}
	if list := choices[key]; list != nil {
		s["enum"] = list
	}
	if text := descriptions[key]; text != "" {
		s["description"] = text
	}
	return s
}

// CheckStart returns the error, of code invalid, for which server.Open would refuse valid settings on this machine: a file
// that they name, the address of gossip, the kind of the Raft log. It changes nothing, and the node may run meanwhile.
func (s *Settings) CheckStart() error {
	if s.WebCert != "" {
		if _, err := tls.LoadX509KeyPair(s.WebCert, s.WebKey); err != nil {
			return Invalid("web_cert", "%s and %s: %v", s.WebCert, s.WebKey, err)
		}
	}
	for _, p := range s.SignIn.OpenID {
		if _, err := OpenIDSecret(p.Name, p.SecretFile); err != nil {
			return err
		}
	}
	_, err := s.Traces.Authorization()
	return cmp.Or(err, s.checkGossip(), s.CheckRaftLog())
}

// checkGossip is no part of Validate, because simulated networks have addresses of their own.
func (s *Settings) checkGossip() error {
	if s.Listen.Gossip == "" {
		return nil
	}
	host, _, _ := net.SplitHostPort(s.Listen.Gossip)
	reachable := host != "" && !net.ParseIP(host).IsUnspecified()
	if s.Advertise.Gossip != "" {
		told, err := netip.ParseAddrPort(s.Advertise.Gossip)
		reachable = err == nil && told.Port() != 0 && !told.Addr().IsUnspecified()
	}
	if reachable {
		return nil
	}
	return Invalid("advertise.gossip", "others cannot gossip with %q: name the IP address and port at which they reach this node", Advertised(s.Advertise.Gossip, s.Listen.Gossip))
}

// Schema returns the JSON Schema, draft 2020-12, of a file of settings: keys, types, choices and defaults,
// with the descriptions that are given by key. Bounds are for [Settings.Validate].
func Schema(descriptions map[string]string) map[string]any {
	schema := schemaOf("", reflect.ValueOf(Default()), descriptions)
	schema["$schema"], schema["title"] = "https://json-schema.org/draft/2020-12/schema", "Settings of a Tradepost node"
	return schema
}

// raftLogFiles are the files by which the kinds of Raft log are known.
var raftLogFiles = map[string]string{"wal": "wal-meta.db", "bbolt": "log.db"}

// CheckRaftLog refuses to begin a second Raft log beside the one of another kind
// that is there: the master would forget how it voted and what it had agreed to.
func (s *Settings) CheckRaftLog() error {
	for kind, name := range raftLogFiles {
		path := s.Path("raft", name)
		if _, err := os.Stat(path); err == nil && kind != s.RaftLog {
			return Invalid("raft_log", "%q, but %s is a log of kind %s; a master keeps the kind it began with: say --raft-log %s, or remove the master and join it anew", s.RaftLog, path, kind, kind)
		}
	}
	return nil
}
