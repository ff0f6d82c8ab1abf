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

func TestLastGood_OutlivesDamage(t *testing.T) {
	const good = "# mine\nurl: https://a.example.com\nproxy: http://p:3128\n"
	for file, extra := range map[string]string{config.FileName: "", "extra.yaml": "extra.yaml"} {
		t.Chdir(t.TempDir())
		load := func(text string) (config.Settings, error) {
			if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			return config.Load(".", extra)
		}
		s, err := load(good)
		if err = errors.Join(err, s.SaveLastGood()); err != nil {
			t.Fatal(err)
		}
		for text, valid := range map[string]bool{
			"": false, "\n": false, "# mine\n": false, good[:25]: false, good[:len(good)-2]: false, good + "traget: x": false,
			"{}": true, strings.TrimSpace(good): true, "# mine\nurl: https://a.example.com\n": true,
		} {
			if _, err := load(text); (err == nil) != valid {
				t.Errorf("%s with %q: got %v, want valid: %t", file, text, err, valid)
			}
			if last, err := config.LoadLastGood(".", extra); err != nil || len(last.Changes(s)) > 0 {
				t.Errorf("%s with %q: the last good settings differ: %v", file, text, err)
			}
		}
	}
}

func TestCheckStart_RefusesALostURL(t *testing.T) {
	const lan, local = "https://192.168.20.57", "http://127.0.0.1:8400"
	for _, c := range []struct {
		last, next string
		refused    bool
	}{{lan, "", true}, {lan, local, false}, {lan, lan, false}, {local, "", false}, {"", "", false}} {
		s := config.Default()
		s.Dir, s.URL = t.TempDir(), c.next
		if err := os.WriteFile(s.Path(config.FileName+config.LastGoodSuffix), []byte("url: "+c.last), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := s.CheckStart(); (err != nil) != c.refused || c.refused && !strings.Contains(err.Error(), `restore "url: `+lan) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
