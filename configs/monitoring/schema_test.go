// The SDK takes a quarter of a minute to compile, so make dashboards runs this, and not make test.

//go:build grafana

package monitoring

import (
	"bytes"
	"testing"

	"github.com/grafana/grafana-foundation-sdk/go/cog"
	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
	"github.com/grafana/grafana-foundation-sdk/go/prometheus"
	statpanel "github.com/grafana/grafana-foundation-sdk/go/stat"
	tablepanel "github.com/grafana/grafana-foundation-sdk/go/table"
	"github.com/grafana/grafana-foundation-sdk/go/timeseries"
)

// Grafana's own types, generated from its schemas, refuse keys that are unknown, missing or of a
// wrong type.
func TestDashboards_Schema(t *testing.T) {
	plugins := cog.NewRuntime()
	plugins.RegisterDataqueryVariant(prometheus.VariantConfig())
	plugins.RegisterPanelcfgVariant(timeseries.VariantConfig())
	plugins.RegisterPanelcfgVariant(statpanel.VariantConfig())
	plugins.RegisterPanelcfgVariant(tablepanel.VariantConfig())
	validate := func(text []byte) error {
		//lint:ignore SA1019 The dashboards use this version of the schema.
		var d dashboard.Dashboard
		if err := d.UnmarshalJSONStrict(text); err != nil && err.Error() != "" { // its success is an empty list of errors
			return err
		}
		return d.Validate()
	}
	for _, d := range Dashboards() {
		if err := validate(d.JSON()); err != nil {
			t.Errorf("%s: %v", d.Name, err)
		}
	}
	for _, key := range []string{"gridPos", "legendFormat", "fillOpacity", "colorMode"} {
		if validate(bytes.ReplaceAll(fleet().JSON(), []byte(key), []byte("misspelt"))) == nil {
			t.Errorf("a misspelt %s passes", key)
		}
	}
}
