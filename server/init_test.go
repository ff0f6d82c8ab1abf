package server

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
)

func TestInit_RejectsExistingNode(t *testing.T) {
	s := config.Default()
	s.Dir = filepath.Join(t.TempDir(), "n")
	id, err := Init(t.Context(), InitOptions{Settings: s, Site: "hq"}, config.Env{})
	if err != nil {
		t.Fatal(err)
	}
	got, err := datadir.ReadIdentity(s.Dir)
	if err != nil || got.Cluster != id.Cluster || got.Node != 1 || !got.Bootstrap {
		t.Fatalf("ReadIdentity = %+v, %v, want node 1 of the new cluster with Bootstrap set", got, err)
	}
	if _, err := Init(t.Context(), InitOptions{Settings: s, Site: "hq"}, config.Env{}); crm.CodeOf(err) != crm.CodeInvalid {
		t.Fatalf("second Init in the same directory: got %v, want invalid", err)
	}
	if _, err := Init(t.Context(), InitOptions{Settings: s, Site: "No Such"}, config.Env{}); crm.CodeOf(err) != crm.CodeInvalid {
		t.Fatalf("invalid site name: got %v, want invalid", err)
	}
	if err := os.WriteFile(filepath.Join(s.Dir, "node.json"), []byte(`{"format":99}`), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := datadir.ReadIdentity(s.Dir); crm.CodeOf(err) != crm.CodeFormat {
		t.Fatalf("newer node.json format: got %v, want a format error", err)
	}
	if _, err := Open(config.Default(), config.Env{}); err == nil || !strings.Contains(err.Error(), "tradepost init") {
		t.Fatalf("Open without a node: got %v, want an error that suggests tradepost init", err)
	}
}
