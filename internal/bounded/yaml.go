package bounded

import (
	"errors"
	"fmt"
	"regexp"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

const (
	maxYAMLDepth = 64
	maxYAMLKeys  = 1000      // in one mapping; package yaml compares each pair
	maxYAMLBytes = 512 << 10 // with all aliases expanded
	nodeBytes    = 32        // counted for each node in addition to its text
)

// tagDirective matches a definition of a prefix, which the parser copies for each use.
var tagDirective = regexp.MustCompile(`%TAG[ \t]+!`)

// CheckYAML returns an error if the first document of text is malformed or costly to decode. The caller must limit the
// length of text. Package yaml limits the number of aliases but not their size, and reports each pair of equal keys.
func CheckYAML(text []byte) error {
	if !utf8.Valid(text) || tagDirective.Match(text) {
		return errors.New("the file must be UTF-8 text without TAG directives")
	}
	var root yaml.Node
	if err := yaml.Unmarshal(text, &root); err != nil {
		return err
	}
	return checkNode(&root, 0, new(0))
}

// checkNode adds the expanded size of n to size.
func checkNode(n *yaml.Node, depth int, size *int) error {
	switch *size += nodeBytes + len(n.Value) + len(n.Tag); {
	case *size > maxYAMLBytes:
		return fmt.Errorf("the file expands to more than %d KiB; use fewer values and aliases", maxYAMLBytes>>10)
	case depth > maxYAMLDepth:
		return fmt.Errorf("line %d: values are nested more than %d levels deep", n.Line, maxYAMLDepth)
	case n.Kind == yaml.AliasNode:
		return checkNode(n.Alias, depth+1, size)
	case n.Kind == yaml.MappingNode:
		if err := checkKeys(n); err != nil {
			return err
		}
	}
	for _, child := range n.Content {
		if err := checkNode(child, depth+1, size); err != nil {
			return err
		}
	}
	return nil
}

func checkKeys(mapping *yaml.Node) error {
	lines := map[string]int{}
	for i := 0; i < len(mapping.Content); i += 2 {
		key := mapping.Content[i]
		if line, ok := lines[key.Value]; ok {
			return fmt.Errorf("line %d: mapping key %.60q already defined at line %d", key.Line, key.Value, line)
		}
		if lines[key.Value] = key.Line; len(lines) > maxYAMLKeys {
			return fmt.Errorf("line %d: a mapping has more than %d keys", mapping.Line, maxYAMLKeys)
		}
	}
	return nil
}
