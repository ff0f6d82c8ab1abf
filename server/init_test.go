package server_test

import (
	"archive/tar"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/diskcrypt"
	"github.com/tradepost-crm/tradepost/server/integrity"
	"github.com/tradepost-crm/tradepost/server/recovery"
)

func TestInit_RejectsExistingNode(t *testing.T) {
	s := config.Default()
	s.Dir = filepath.Join(t.TempDir(), "n")
	id, err := server.Init(t.Context(), server.InitOptions{Settings: s, Site: "hq"}, config.Env{})
	if err != nil {
		t.Fatal(err)
	}
	got, err := datadir.ReadIdentity(s.Dir)
	if err != nil || got.Cluster != id.Cluster || got.Node != 1 || !got.Bootstrap {
		t.Fatalf("ReadIdentity = %+v, %v, want node 1 of the new cluster with Bootstrap set", got, err)
	}
	if _, err := server.Init(t.Context(), server.InitOptions{Settings: s, Site: "hq"}, config.Env{}); crm.CodeOf(err) != crm.CodeInvalid {
		t.Fatalf("second Init in the same directory: got %v, want invalid", err)
	}
	if _, err := server.Init(t.Context(), server.InitOptions{Settings: s, Site: "No Such"}, config.Env{}); crm.CodeOf(err) != crm.CodeInvalid {
		t.Fatalf("invalid site name: got %v, want invalid", err)
	}
	if err := os.WriteFile(filepath.Join(s.Dir, "node.json"), []byte(`{"format":99}`), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := datadir.ReadIdentity(s.Dir); crm.CodeOf(err) != crm.CodeFormat {
		t.Fatalf("newer node.json format: got %v, want a format error", err)
	}
	if _, err := server.Open(config.Default(), config.Env{}); err == nil || !strings.Contains(err.Error(), "tradepost init") {
		t.Fatalf("Open without a node: got %v, want an error that suggests tradepost init", err)
	}
}

func TestOlderDirectory_IsRefusedAndUnchanged(t *testing.T) {
	ctx, s := t.Context(), config.Default()
	s.Dir = t.TempDir()
	_, err := server.Init(ctx, server.InitOptions{Settings: s, Site: "hq"}, config.Env{})
	must(t, err)
	must(t, os.WriteFile(s.Path("node.json"), []byte(`{"format":1,"cluster":"c","role":"master","site":"hq","node":1}`), 0o600))
	must(t, os.Mkdir(s.Path(datadir.StagingDir), 0o700)) // opening a node removes this
	archive := func() string {
		var b strings.Builder
		must(t, tar.NewWriter(&b).AddFS(os.DirFS(s.Dir)))
		return b.String()
	}
	before := archive()
	errs := map[string]error{"encrypt": diskcrypt.Enable(ctx, s, config.Env{})}
	_, errs["open"] = server.Open(s, config.Env{})
	_, errs["check"] = integrity.CheckDir(ctx, s.Dir, "")
	_, errs["promote"] = recovery.Promote(ctx, s, config.Env{})
	_, errs["restore"] = recovery.Restore(ctx, s, "snapshot.db", config.Env{})
	for op, err := range errs {
		if crm.CodeOf(err) != crm.CodeFormat {
			t.Errorf("%s: got %v, want a format error", op, err)
		}
	}
	if archive() != before {
		t.Error("the directory has changed")
	}
}
