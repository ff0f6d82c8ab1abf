package preset

import (
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Pattern matches a header or a cell, ignoring case. In YAML, it is a text with | between its alternatives. In an
// alternative, * stands for any text, but never matches an empty cell. <yes> and <no> match what [ParseBool] accepts, and any
// other text in their columns fails the row. <set> matches all but false, so that an unusual spelling loses no opt-out.
type Pattern [][]string // for each alternative, the parts between its wildcards

// UnmarshalText parses a pattern.
func (p *Pattern) UnmarshalText(text []byte) error {
	for alternative := range strings.SplitSeq(strings.ToLower(string(text)), "|") {
		*p = append(*p, strings.Split(strings.TrimSpace(alternative), "*"))
	}
	return nil
}

var booleans = map[string]bool{
	"true": true, "false": false, "yes": true, "no": false, "y": true, "n": false, "t": true, "f": false,
	"1": true, "0": false, "1.0": true, "0.0": false, "on": true, "off": false,
	"vrai": true, "faux": false, "oui": true, "non": false, "verdadero": true, "falso": false, "si": true,
	"wahr": true, "falsch": false, "ja": true, "nein": false, "pravda": true, "nepravda": false, "ano": true, "nie": false,
	"waar": true, "onwaar": false, "nee": false, "vero": true, "verdadeiro": true, "sant": true, "falskt": false,
}

// ParseBool parses true or false as exports and spreadsheet programs write it in several languages.
func ParseBool(s string) (value, ok bool) {
	value, ok = booleans[crm.FoldText(s)]
	return value, ok
}

func isBlank(s string) bool { return strings.Trim(s, "-") == "" || strings.EqualFold(s, "(no value)") }

func isFlag(parts []string) bool { return parts[0] == "<yes>" || parts[0] == "<no>" }

// Matches reports whether one of the alternatives matches s.
func (p Pattern) Matches(s string) bool {
	s = strings.ToLower(s)
	return slices.ContainsFunc(p, func(parts []string) bool { return matchParts(parts, s) })
}

func matchParts(parts []string, s string) bool {
	switch {
	case isFlag(parts):
		value, ok := ParseBool(s)
		return ok && value == (parts[0] == "<yes>")
	case parts[0] == "<set>":
		value, ok := ParseBool(s)
		return value || !ok && !isBlank(s) && s != "allow" && s != "send"
	case len(parts) == 1:
		return s == parts[0]
	}
	rest, ok := strings.CutPrefix(s, parts[0])
	for i := 1; ok && i < len(parts)-1; i++ {
		_, rest, ok = strings.Cut(rest, parts[i])
	}
	return ok && s != "" && strings.HasSuffix(rest, parts[len(parts)-1])
}

// columns returns the indexes of the matching headers, in the order of the alternatives.
func (p Pattern) columns(header []string) (out []int) {
	for i := range p {
		for column, h := range header {
			if p[i : i+1].Matches(h) {
				out = append(out, column)
			}
		}
	}
	return out
}

// A Condition holds if all its tests do. In YAML, it maps a pattern of headers to a pattern of cells, and a test holds if
// the cell in any of those columns matches.
type Condition []test

type test struct{ headers, cells Pattern }

// UnmarshalYAML keeps the order of the tests.
func (c *Condition) UnmarshalYAML(n *yaml.Node) error {
	return eachEntry(n, func(key, value *yaml.Node) error {
		var t test
		if err := key.Decode(&t.headers); err != nil {
			return err
		}
		err := value.Decode(&t.cells)
		*c = append(*c, t)
		return err
	})
}

// Fields says where the values of a record come from. In YAML, it maps a field path to a [Source] or a list of them, of
// which the first that has a value applies. Of several paths for one link, the first whose columns the file has is used.
// The key << includes other fields.
type Fields []Field

// A Field is an entry of Fields.
type Field struct {
	Path    string
	Sources []Source
}

// UnmarshalYAML keeps the order of the fields.
func (f *Fields) UnmarshalYAML(n *yaml.Node) error {
	return eachEntry(n, func(key, value *yaml.Node) error {
		if key.Value == "<<" {
			return f.UnmarshalYAML(value)
		}
		if value.Kind != yaml.SequenceNode {
			value = &yaml.Node{Kind: yaml.SequenceNode, Content: []*yaml.Node{value}}
		}
		field := Field{Path: key.Value}
		err := value.Decode(&field.Sources)
		*f = append(*f, field)
		return err
	})
}

// A Source computes a value from a row. It is left out if the file has no column for From, Join or If. In YAML, a text is
// short for From.
type Source struct {
	From       Pattern   // the first column that matches
	Join       []Pattern // columns whose cells are joined; there is no value if all are empty
	With       string    // the separator for Join; "" is a space
	Value      string    // a constant
	If, Unless Condition
	Convert    string // a key of conversions, or "lookup"
	Prefix     string // precedes a value that is not empty
}

// UnmarshalYAML refuses unknown keys and conversions.
func (s *Source) UnmarshalYAML(n *yaml.Node) error {
	if n.Kind == yaml.ScalarNode {
		return n.Decode(&s.From)
	}
	members := map[string]any{"from": &s.From, "join": &s.Join, "with": &s.With, "value": &s.Value,
		"if": &s.If, "unless": &s.Unless, "convert": &s.Convert, "prefix": &s.Prefix}
	return eachEntry(n, func(key, value *yaml.Node) error {
		if members[key.Value] == nil || key.Value == "convert" && value.Value != Lookup && conversions[value.Value] == nil {
			return fmt.Errorf("line %d: unknown key or conversion", key.Line)
		}
		return value.Decode(members[key.Value])
	})
}

func eachEntry(n *yaml.Node, visit func(key, value *yaml.Node) error) error {
	if n.Kind != yaml.MappingNode {
		return fmt.Errorf("line %d: want a mapping", n.Line)
	}
	for entry := range slices.Chunk(n.Content, 2) {
		value := entry[1]
		if value.Alias != nil {
			value = value.Alias
		}
		if err := visit(entry[0], value); err != nil {
			return err
		}
	}
	return nil
}
