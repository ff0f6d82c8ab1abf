package packaging

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// Bundles are made of the constants and packages of the files; try/ runs the latter.
func TestFilesAgreeWithConstants(t *testing.T) {
	for file, wants := range map[string][]string{
		"tradepost.service":  {"ExecStart=" + Program + " serve --config " + Config + "\n", "User=" + User + "\n", "StateDirectory=" + filepath.Base(Dir) + "\n"},
		"tradepost.sysusers": {"u " + User + " ", Dir},
		"tradepost.yaml":     {"dir: " + Dir + "\n"},
		"nfpm.yaml":          {"dst: " + Program + ",", "dst: " + Config + ","},
		"Containerfile":      {`ENTRYPOINT ["` + Program + `"]`, "VOLUME " + Dir + "\n"},
		"../../Makefile":     {"-t " + Image + ":"},
	} {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, want := range wants {
			if !strings.Contains(string(text), want) {
				t.Errorf("%s lacks %q", file, want)
			}
		}
		for _, named := range regexp.MustCompile(`configs/packaging/([\w./]+)`).FindAllSubmatch(text, -1) {
			if _, err := os.Stat(string(named[1])); err != nil {
				t.Errorf("%s: %v", file, err)
			}
		}
	}
}
