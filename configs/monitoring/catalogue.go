// Package monitoring holds the catalogue of metrics, and Prometheus's recording and alert rules
// with their runbooks. It is pure.
//
// Its tests check both, and the dashboards of package grafana, against running nodes. With -update they write the
// catalogue from what those nodes register, and the copies in configs/ and docs/.
package monitoring

import (
	"bytes"
	_ "embed"

	"gopkg.in/yaml.v3"
)

// A Metric is one family of a node's /metrics.
type Metric struct {
	Name   string   `json:"name"`
	Type   string   `json:"type"`                // counter, gauge or histogram
	Labels []string `json:"labels" yaml:",flow"` // sorted; a role may lack some
	Roles  []string `json:"roles" yaml:",flow"`  // of the nodes that have it: master, replica
	Help   string   `json:"help"`
}

//go:embed catalogue.yaml
var catalogueFile []byte

// Catalogue returns Tradepost's own metrics, by name. Nodes also have the usual go_ and process_ ones.
func Catalogue() []Metric { return decode[[]Metric](catalogueFile) }

// decode reads an embedded file.
func decode[T any](file []byte) (v T) {
	d := yaml.NewDecoder(bytes.NewReader(file))
	d.KnownFields(true)
	if err := d.Decode(&v); err != nil {
		panic("monitor: an embedded file is malformed: " + err.Error())
	}
	return v
}
