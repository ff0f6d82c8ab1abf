package rollout

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestBundle_KeepsTheJoinStringWhileTheCertificateIsMissing(t *testing.T) {
	var b Bundle
	b.Site, b.URL = "tokyo", "https://tokyo.example.com:8400"
	files, err := b.files()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for _, f := range files {
		if err := os.WriteFile(filepath.Join(dir, f.name), []byte(f.text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("ENGINE", "echo")
	out, err := exec.CommandContext(t.Context(), "sh", filepath.Join(dir, "container.sh"), "tradepost:1").CombinedOutput()
	if err == nil || !strings.HasPrefix(string(out), "missing TLS certificate") {
		t.Errorf("got error %v and output %q, want a missing TLS certificate error", err, out)
	}
}
