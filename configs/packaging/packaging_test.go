package packaging

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// The binary uses the constants and packages use the files, so the two must agree. The scripts in
// try/ test the packages.
func TestFilesAgreeWithConstants(t *testing.T) {
	for file, wants := range map[string][]string{
		"tradepost.service": {
			"ExecStart=" + Binary + " serve --dir " + Dir + "\n",
			"User=" + User + "\n",
			"StateDirectory=" + filepath.Base(Dir) + "\n",
		},
		"chart/templates/statefulset.yaml": { // init refuses to run without these
			"name: TRADEPOST_ADVERTISE_SYNC,", "name: TRADEPOST_ADVERTISE_RAFT,",
		},
		"tradepost.sysusers": {"u " + User + " ", Dir},
		"nfpm.yaml":          {"dst: " + Binary + ","},
		"Containerfile":      {`ENTRYPOINT ["` + Binary + `"]`, "VOLUME " + Dir + "\n"},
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
		for _, match := range regexp.MustCompile(`configs/packaging/([\w./]+)`).FindAllSubmatch(text, -1) {
			if _, err := os.Stat(string(match[1])); err != nil {
				t.Errorf("%s: %v", file, err)
			}
		}
	}
}
