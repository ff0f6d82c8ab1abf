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
	"regexp"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"
)

// A Setting is one value in [Settings].
type Setting struct {
	Key    string // for example, listen.http
	EnvVar string // the environment variable that sets it, or ""
	Field  any    // pointer to the field in Settings
}

// List returns all settings in declaration order. A list or a map counts as one setting.
func (s *Settings) List() []Setting {
	envVarByField := map[any]string{}
	for name, field := range s.fieldsByEnvVar() {
		envVarByField[field] = name
	}
	var out []Setting
	var walk func(prefix string, v reflect.Value)
	walk = func(prefix string, v reflect.Value) {
		for key, f := range yamlFields(v) {
			if f.Kind() == reflect.Struct {
				walk(prefix+key+".", f)
				continue
			}
			field := f.Addr().Interface()
			out = append(out, Setting{prefix + key, envVarByField[field], field})
		}
	}
	walk("", reflect.ValueOf(s).Elem())
	return out
}

// Value returns the setting in its YAML form, which consists of strings, numbers, booleans, []any and
// map[string]any. It is for display, so it hides a proxy's credentials.
func (s Setting) Value() any {
	if s.Key == "proxy" {
		return credentialsPattern.ReplaceAllString(*s.Field.(*string), "${1}xxxxx@")
	}
	return yamlValue(reflect.ValueOf(s.Field).Elem())
}

var credentialsPattern = regexp.MustCompile(`^(\w+://)?.*@`)

func yamlValue(v reflect.Value) (out any) {
	var n yaml.Node
	err := n.Encode(v.Interface())
	if err == nil {
		err = n.Decode(&out)
	}
	if err != nil {
		panic(fmt.Sprintf("cannot encode a setting of type %s as YAML: %v", v.Type(), err))
	}
	return out
}

// yamlFields yields the YAML key and the value of each field of a struct.
func yamlFields(v reflect.Value) iter.Seq2[string, reflect.Value] {
	return func(yield func(string, reflect.Value) bool) {
		for _, f := range reflect.VisibleFields(v.Type()) {
			key, _, _ := strings.Cut(f.Tag.Get("yaml"), ",")
			if key != "" && key != "-" && !yield(key, v.FieldByIndex(f.Index)) {
				return
			}
		}
	}
}

// SettingLines returns the line number of each key in a settings file, such as listen and listen.http.
func SettingLines(path string) (map[string]int, error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, Invalid(path, "cannot read the file: %v", err)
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

// maxDepth exceeds the nesting depth of any setting. It stops the recursion when a YAML anchor refers to
// itself.
const maxDepth = 4

// AllowedValues lists the values of each enumerated setting, by key.
var AllowedValues = map[string][]string{
	"log_level":  {"debug", "info", "warn", "error"},
	"log_format": {"text", "json"},
}

func schemaOf(key string, v reflect.Value, descriptions map[string]string) map[string]any {
	s := map[string]any{"type": "string"}
	element := func() any { return schemaOf(key+".*", reflect.Zero(v.Type().Elem()), descriptions) }
	switch {
	case v.Kind() == reflect.Struct:
		properties := map[string]any{}
		for name, f := range yamlFields(v) {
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
		s["default"] = yamlValue(v)
	}
	if list := AllowedValues[key]; list != nil {
		s["enum"] = list
	}
	if text := descriptions[key]; text != "" {
		s["description"] = text
	}
	return s
}

// CheckStart reports problems that would make server.Open fail on this machine even though the settings
// are valid. It checks the referenced files, the gossip address and that the URL was not lost. The error
// has code invalid. CheckStart changes nothing, so the node may be running.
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
	return cmp.Or(err, s.checkGossip(), s.checkURLKept())
}

// checkGossip returns an error if other nodes could not reach the gossip address. It is not part of
// Validate, because simulated networks use their own address format.
func (s *Settings) checkGossip() error {
	if s.Listen.Gossip == "" {
		return nil
	}
	host, _, _ := net.SplitHostPort(s.Listen.Gossip)
	reachable := host != "" && !net.ParseIP(host).IsUnspecified()
	if s.Advertise.Gossip != "" {
		advertised, err := netip.ParseAddrPort(s.Advertise.Gossip)
		reachable = err == nil && advertised.Port() != 0 && !advertised.Addr().IsUnspecified()
	}
	if reachable {
		return nil
	}
	return Invalid("advertise.gossip",
		"other nodes cannot gossip with %q: specify the IP address and port at which they can reach this node",
		s.Advertised().Gossip)
}

// Schema returns the JSON Schema (draft 2020-12) of a settings file: keys, types, allowed values and
// defaults. descriptions maps keys to their descriptions. Bounds are not included; [Settings.Validate]
// checks them.
func Schema(descriptions map[string]string) map[string]any {
	schema := schemaOf("", reflect.ValueOf(Default()), descriptions)
	schema["$schema"], schema["title"] = "https://json-schema.org/draft/2020-12/schema", "Settings of a Tradepost node"
	return schema
}
