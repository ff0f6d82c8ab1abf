// Package monitoring holds the metric catalog and the Prometheus recording and alerting rules with their
// runbooks. It does no I/O.
//
// Its tests check these, and the dashboards of package grafana, against running nodes. With -update they
// regenerate the catalog from the metrics that those nodes register, and the derived files in configs/ and
// docs/.
package monitoring

import (
	"bytes"
	_ "embed"

	"go.yaml.in/yaml/v3"
)

// A Metric is one metric family on a node's /metrics endpoint.
type Metric struct {
	Name   string   `json:"name"`
	Type   string   `json:"type"`                // counter, gauge or histogram
	Labels []string `json:"labels" yaml:",flow"` // sorted; some may be present only on masters or only on replicas
	Roles  []string `json:"roles" yaml:",flow"`  // node roles that export it: master, replica
	Help   string   `json:"help"`
}

//go:embed catalog.yaml
var catalogFile []byte

// Catalog returns Tradepost's own metrics, sorted by name. Nodes also export the standard go_ and process_
// metrics.
func Catalog() []Metric { return mustDecodeYAML[[]Metric](catalogFile) }

// mustDecodeYAML decodes an embedded YAML file. It panics if the file is invalid or has unknown keys.
func mustDecodeYAML[T any](file []byte) (v T) {
	d := yaml.NewDecoder(bytes.NewReader(file))
	d.KnownFields(true)
	if err := d.Decode(&v); err != nil {
		panic("monitoring: decode embedded file: " + err.Error())
	}
	return v
}
