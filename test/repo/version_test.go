package repo

import (
	"os"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
)

// TestVersion checks that everything that a release needs has the current version.
func TestVersion(t *testing.T) {
	for file, prefix := range map[string]string{
		"CHANGELOG.md":                       "\n## ",
		"client/ts/package.json":             `"version": "`,
		"configs/packaging/chart/Chart.yaml": "\nversion: ",
		"docs/api/openapi.json":              `"version": "`,
		"docs/api/sdks.md":                   "tradepost-client-",
	} {
		if !strings.Contains(readFile(t, file), prefix+api.Version) {
			t.Errorf("%s does not have version %s", file, api.Version)
		}
	}
	if strings.Contains(readFile(t, "CHANGELOG.md"), "\n## "+api.Version+" (unreleased)\n") {
		return
	}
	if _, err := os.Stat("server/testdata/releases/" + api.Version + ".zip"); err != nil {
		t.Errorf("%v: see \"Release\" in CONTRIBUTING.md", err)
	}
}
