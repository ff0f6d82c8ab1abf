package config_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/server/config"
)

func TestEncode_AddsOnlyWhatNoFileHas(t *testing.T) {
	t.Chdir(t.TempDir())
	err := errors.Join(os.WriteFile(config.FileName, []byte("# mine\nfile_mb: 7 # small\nlisten:\n"), 0o600),
		os.WriteFile("extra.yaml", []byte("behind_proxy: true\n"), 0o400))
	s, loadErr := config.Load(".", "extra.yaml")
	s.Listen.HTTP, s.WebKey = "a:1", "web.key"
	text, encodeErr := config.Encode(s)
	key, _ := filepath.Abs("web.key")
	want := "# mine\nfile_mb: 7 # small\nlisten:\n  http: a:1\nweb_key: " + key + "\n"
	if err = errors.Join(err, loadErr, encodeErr); err != nil || string(text) != want {
		t.Errorf("got %q, %v, want %q", text, err, want)
	}
}

func TestLoad_NamesADamagedFile(t *testing.T) {
	for _, content := range []string{"", "\x00\x00", "ur"} {
		path := filepath.Join(t.TempDir(), config.FileName)
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := config.Load(filepath.Dir(path), ""); err == nil || !strings.Contains(err.Error(), path) {
			t.Errorf("%q: got %v, want an error with the path", content, err)
		}
	}
}

func TestProxyPassword_IsSavedButNotShown(t *testing.T) {
	s := config.Default()
	s.Dir, s.Proxy = t.TempDir(), "http://ana:se@cret@proxy:3128"
	if text, err := config.Encode(s); err != nil || !strings.Contains(string(text), s.Proxy) {
		t.Errorf("saved %q, %v", text, err)
	}
	for _, setting := range s.List() {
		if shown := fmt.Sprint(setting.Value()); strings.Contains(shown, "cret") {
			t.Errorf("%s is shown as %s", setting.Key, shown)
		}
	}
}
