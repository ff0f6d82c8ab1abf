package host

import (
	"fmt"
	"os"
	"slices"
	"testing"
)

func TestReload_ChecksTheSettingsOfOrganizations(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	h.add("acme")
	file := h.settings.Path("orgs", "acme", "settings.yaml")
	for text, valid := range map[string]bool{"file_mb: 7": true, "file_mb: 0": false, "file_mbs: 7": false, "dir: x": false} {
		check(t, os.WriteFile(file, []byte(text), 0o600))
		if files, err := (Reloadable{h.host}).Check(h.settings); (err == nil) != valid || !slices.Contains(files, file) {
			t.Errorf("%q: got %v, %v", text, files, err)
		}
	}
}

func TestHost_RebuildsItsTokens(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	for i, name := range []string{"tokens.json", "admin.token"} {
		h.stop()
		check(t, os.Truncate(h.settings.Path(name), 9))
		h.start()
		h.add(fmt.Sprint("acme", i))
	}
}
