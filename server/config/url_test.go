package config_test

import (
	"fmt"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/tradepost-crm/tradepost/server/config"
)

func TestSettings_FollowFromTheURL(t *testing.T) {
	const public = "url: 'https://hq.example.com'"
	// The web listener, the sync listener, its advertised address, and the TLS source.
	for text, want := range map[string]string{
		"":                              "127.0.0.1:8400 127.0.0.1:7400 127.0.0.1:7400 none",
		"url: 'http://localhost:9000'":  "127.0.0.1:9000 127.0.0.1:7400 127.0.0.1:7400 none",
		"url: 'https://[fd00::1]:8443'": ":8443 :7400 [fd00::1]:7400 cluster-ca",
		"url: 'https://HQ.internal'":    ":443 :7400 hq.internal:7400 cluster-ca",
		"url: 'https://hq'":             ":443 :7400 hq:7400 cluster-ca",

		public:                                      ":443 :7400 hq.example.com:7400 acme",
		public + ", web_cert: a, web_key: b":        ":443 :7400 hq.example.com:7400 files",
		public + ", behind_proxy: true":             "127.0.0.1:8400 :7400 hq.example.com:7400 none",
		public + ", listen: {http: '127.0.0.1:81'}": "127.0.0.1:81 :7400 hq.example.com:7400 none",
		public + ", listen: {sync: '0.0.0.0:1'}":    ":443 0.0.0.0:1 hq.example.com:1 acme",
		public + ", listen: {sync: '10.0.0.1:1'}":   ":443 10.0.0.1:1 10.0.0.1:1 acme",
		public + ", advertise: {sync: 'nat:1'}":     ":443 :7400 nat:1 acme",

		"url: 'http://hq.example.com'":                     "invalid",
		"url: 'http://localhost', listen: {http: ':80'}":   "invalid",
		"url: 'http://localhost', web_cert: a, web_key: b": "invalid",
	} {
		s, got := config.Default(), "invalid"
		if err := yaml.Unmarshal([]byte("{"+text+"}"), &s); err != nil {
			t.Fatal(err)
		}
		if s.Validate() == nil {
			got = fmt.Sprintf("%s %s %s %s", s.Listeners().HTTP, s.Listeners().Sync, s.Advertised().Sync, s.TLSSource())
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}
