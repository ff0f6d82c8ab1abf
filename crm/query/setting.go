package query

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// resolveSettings finds the keys for the names in an equality test of a field with a Source.
func (n *Node) resolveSettings() {
	if n.Path.Field.Source == "" || n.Op != Eq && n.Op != Ne && n.Op != In {
		return
	}
	for _, name := range n.Values {
		matches := n.Path.Field.Settings.Matching(name.Str())
		if f := n.Path.Field; len(matches) == 0 || f.AllowOther && f.Setting(name) == nil { // text from before the setting existed
			n.keys = append(n.keys, name)
		}
		for _, s := range matches {
			n.keys = append(n.keys, s.Value())
		}
	}
	n.folded = n.folded[:0]
	for _, key := range n.keys {
		n.folded = append(n.folded, crm.FoldText(key.Str()))
	}
}

func (n *Node) hasKey(v crm.Value) bool {
	isKey := func(key crm.Value) bool { return key.Str() == v.Str() }
	acceptsText := n.Path.Field.AllowOther || n.Path.Field.Settings == nil
	return slices.ContainsFunc(n.keys, isKey) || acceptsText && slices.Contains(n.folded, crm.FoldText(v.Str()))
}

// appendSettingBound is appendBound for a field with a Source. Its index has keys, so it cannot serve a range of names.
func (n *Node) appendSettingBound(out []Bound) []Bound {
	switch {
	case n.Op == Eq && len(n.keys) == 1:
		return append(out, Bound{n.Path.Field, Eq, n.keys})
	case n.Op == Eq || n.Op == In:
		return append(out, Bound{n.Path.Field, In, n.keys})
	}
	return out
}
