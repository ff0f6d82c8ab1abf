package anomaly

import "strings"

// A Policy says how many different records an actor may see in an hour. At the quota others are told,
// at one and a half of it he has to prove who he is, and at twice of it the hour is over for him. 0
// means that nobody counts.
type Policy struct {
	Records    int `yaml:"records"`    // shown to a person
	Exports    int `yaml:"exports"`    // that a person carries off in files
	Connectors int `yaml:"connectors"` // shown to a connector, and as many in files
}

// DefaultPolicy returns quotas that nobody meets who talks to customers all day.
func DefaultPolicy() Policy { return Policy{Records: 2000, Exports: 10_000, Connectors: 20_000} }

// connectorPrefix begins the actor that a connector is.
const connectorPrefix = "connector:"

// quota returns how many records the actor may be shown, or carry off. The operator of a node has its
// disk, so nobody counts what he reads.
func (p Policy) quota(actor string, export bool) int {
	switch {
	case strings.HasPrefix(actor, connectorPrefix):
		return p.Connectors
	case !strings.ContainsAny(actor, "@:"):
		return 0
	case export:
		return p.Exports
	}
	return p.Records
}
