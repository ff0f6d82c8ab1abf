package config

import (
	"net/url"
	"os"
	"strings"
)

// Traces say where a node sends OpenTelemetry traces; see docs/observe.md.
type Traces struct {
	Endpoint          string  `yaml:"endpoint"`           // a collector's OTLP/HTTP port, as http://127.0.0.1:4318; empty (default): no traces
	Sample            float64 `yaml:"sample"`             // share of edits and requests that are traced, 0 to 1; default 0.01
	AuthorizationFile string  `yaml:"authorization_file"` // holds the Authorization header that the collector asks for
}

func (t Traces) validate() error {
	if !(t.Sample >= 0 && t.Sample <= 1) {
		return Invalid("traces.sample", "%v is not a share from 0 to 1; 0.01 traces one edit in a hundred", t.Sample)
	}
	switch u, err := url.Parse(t.Endpoint); {
	case t.Endpoint == "":
	case err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https":
		return Invalid("traces.endpoint", "%q is not the URL of a collector's OTLP/HTTP port, as http://127.0.0.1:4318", t.Endpoint)
	case u.User != nil || u.RawQuery != "":
		return Invalid("traces.endpoint", "the URL is shown in logs and may have neither password nor query: use traces.authorization_file")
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
		return "", Invalid("traces.authorization_file", "the file cannot be read: %v", err)
	}
	return strings.TrimSpace(string(secret)), nil
}
