package config

import (
	"net/url"
	"os"
	"strings"
)

// Traces configures the export of OpenTelemetry traces; see docs/operations/monitoring.md.
type Traces struct {
	Endpoint          string  `yaml:"endpoint"`           // the collector's OTLP/HTTP URL, such as http://127.0.0.1:4318; empty disables tracing
	Sample            float64 `yaml:"sample"`             // fraction of edits and requests to trace, 0 to 1
	AuthorizationFile string  `yaml:"authorization_file"` // file that contains the Authorization header for the collector
}

func (t Traces) validate() error {
	if !(t.Sample >= 0 && t.Sample <= 1) {
		return Invalid("traces.sample", "%v is not a fraction between 0 and 1; for example, use 0.01 to trace 1%% of edits and requests", t.Sample)
	}
	switch u, err := url.Parse(t.Endpoint); {
	case t.Endpoint == "":
	case err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https":
		return Invalid("traces.endpoint", "%q is not the URL of a collector's OTLP/HTTP port, such as http://127.0.0.1:4318", t.Endpoint)
	case u.User != nil || u.RawQuery != "":
		return Invalid("traces.endpoint", "the URL appears in logs, so it must not contain credentials or a query: use traces.authorization_file")
	}
	return nil
}

// Authorization reads the header value from AuthorizationFile. It is "" if there is no file or endpoint.
func (t Traces) Authorization() (string, error) {
	if t.Endpoint == "" || t.AuthorizationFile == "" {
		return "", nil
	}
	secret, err := os.ReadFile(t.AuthorizationFile)
	if err != nil {
		return "", Invalid("traces.authorization_file", "cannot read the file: %v", err)
	}
	return strings.TrimSpace(string(secret)), nil
}
