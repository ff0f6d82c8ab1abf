package edittest

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// DefineEntities returns a request that defines the named entities and those that they link to, directly or not. In
// all, an entity must follow those that it links to.
func DefineEntities(all []*crm.Entity, names ...string) crm.Request {
	needed := slices.Clone(names)
	var ops []crm.Op
	for _, e := range slices.Backward(all) {
		if !slices.Contains(needed, e.Name) {
			continue
		}
		for _, f := range e.Fields {
			needed = append(needed, f.Target)
		}
		ops = append(crm.MetadataOps(e), ops...)
	}
	return crm.Request{Ops: ops}
}
