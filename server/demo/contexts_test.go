package demo

import (
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"github.com/tradepost-crm/tradepost/internal/contexts"
)

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// demoContexts returns the contexts of a demo with two nodes on the given host.
func demoContexts(t *testing.T, host string) (nodes []contexts.Context) {
	dir := filepath.Join(t.TempDir(), tempDirPrefix+"1")
	for name, port := range map[string]string{"m1": ":8400", "sydney": ":8403"} {
		token := filepath.Join(dir, name, "admin.token")
		noError(t, os.MkdirAll(filepath.Dir(token), 0o700))
		noError(t, os.WriteFile(token, nil, 0o600))
		nodes = append(nodes, contexts.Context{Name: name, Addr: "http://" + host + port, TokenFile: token})
	}
	return nodes
}

func loadContexts(t *testing.T, path string) contexts.File {
	t.Helper()
	file, err := contexts.Load(path)
	noError(t, err)
	return file
}

func TestRegister_SelectsBranchAndCleansUp(t *testing.T) {
	path := filepath.Join(t.TempDir(), "contexts.yaml")
	r, err := registerContexts(path, demoContexts(t, "127.0.0.1"), "sydney")
	noError(t, err)
	if file := loadContexts(t, path); file.Current != "sydney" || len(file.Contexts) != 2 {
		t.Errorf("while the demo runs: got %+v, want 2 contexts with sydney as the current one", file)
	}
	edited := contexts.Context{Name: "m1", Addr: "https://crm.example.com"}
	noError(t, contexts.Add(path, edited))
	noError(t, r.remove())
	if file := loadContexts(t, path); !reflect.DeepEqual(file, contexts.File{Contexts: []contexts.Context{edited}}) {
		t.Errorf("after the demo: %+v, want only the context that the user edited", file)
	}
}

func TestRegister_KeepsOtherContexts(t *testing.T) {
	path := filepath.Join(t.TempDir(), "contexts.yaml")
	noError(t, contexts.Add(path, contexts.Context{Name: "sydney", Addr: "http://127.0.0.1:8403", TokenFile: "/missing/admin.token"}))
	noError(t, contexts.Use(path, "sydney"))
	before := loadContexts(t, path)
	first, err := registerContexts(path, demoContexts(t, "127.0.0.1"), "sydney")
	noError(t, err)
	second, err := registerContexts(path, demoContexts(t, "127.0.0.2"), "sydney")
	noError(t, err)
	file := loadContexts(t, path)
	keptCurrent := !first.changedCurrent && file.Current == "sydney"
	if first.prefix != "demo-" || second.prefix != "demo2-" || !keptCurrent || len(file.Contexts) != 5 {
		t.Errorf("got prefixes %q and %q and file %+v, want demo-, demo2- and 5 contexts with sydney still current", first.prefix, second.prefix, file)
	}
	noError(t, first.remove())
	noError(t, second.remove())
	if after := loadContexts(t, path); !reflect.DeepEqual(after, before) {
		t.Errorf("after the demos: %+v, want %+v", after, before)
	}
}

func TestRegister_ReplacesContextsOfKilledDemo(t *testing.T) {
	for host, deleted := range map[string]bool{"127.0.0.1": false, "127.0.0.2": true} {
		path := filepath.Join(t.TempDir(), "contexts.yaml")
		killed := demoContexts(t, host)
		_, err := registerContexts(path, killed, "sydney")
		noError(t, err)
		if deleted {
			noError(t, os.RemoveAll(filepath.Dir(filepath.Dir(killed[0].TokenFile))))
		}
		nodes := demoContexts(t, "127.0.0.1")
		_, err = registerContexts(path, nodes, "sydney")
		noError(t, err)
		if file := loadContexts(t, path); !reflect.DeepEqual(file, contexts.File{Current: "sydney", Contexts: nodes}) {
			t.Errorf("killed demo on %s: got %+v, want only the new demo's contexts", host, file)
		}
	}
}
