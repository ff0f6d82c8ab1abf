package e2e

import (
	"bytes"
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// canaries maps each territory to a name that occurs nowhere else.
var canaries = map[string]string{"iberia": "Quetzalcoatlus Conservas", "nordic": "Xylotrechus Fjordbruk", "levant": "Zyzzogeton Olive Press"}

// TestTerritories_NoForeignByte checks that a replica granted one of three territories stores no data from
// the other two, and that revoking a territory leaves none of its data on disk.
func TestTerritories_NoForeignByte(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	c := startCluster(ctx, t, t.TempDir(), 1, map[string][]string{"lisbon": {"iberia"}, "oslo": {"nordic"}, "haifa": {"levant"}})
	masterClient, err := c.Masters[0].Client()
	must(t, err)
	for territory, name := range canaries {
		a, err := masterClient.Records().Create(ctx, "account", api.Fields{"name": name, "territory": territory}, 0)
		must(t, err)
		_, err = masterClient.Records().Create(ctx, "contact", api.Fields{"last_name": name, "account": a.Item.ID}, 0)
		must(t, err)
	}
	grants := map[string]string{"r-lisbon": "iberia", "r-oslo": "nordic", "r-haifa": "levant"}
	for _, p := range c.Replicas {
		client, err := p.Client()
		must(t, err)
		must(t, awaitRev(ctx, client, headOf(ctx, t, c)))
		wantNoFindings(ctx, t, p.Name, client)
		for territory, name := range canaries {
			if got := containsText(t, p.Dir, name); got != (territory == grants[p.Name]) {
				t.Errorf("%s: data of territory %s on disk: got %v, want %v", p.Name, territory, got, !got)
			}
		}
	}
	revokeTerritory(ctx, t, c, masterClient)
}

// revokeTerritory revokes lisbon's territory and waits for the purge receipt.
func revokeTerritory(ctx context.Context, t *testing.T, c *Cluster, masterClient *client.Client) {
	t.Helper()
	if _, err := c.Masters[0].run(ctx, "territory revoke", adminArgs(c.Masters[0], "lisbon", "iberia", "--yes")...); err != nil {
		t.Fatal(err)
	}
	must(t, Await(ctx, "the purge receipt", func() (bool, error) {
		page, _, err := masterClient.Records().Page(ctx, "purge", client.Query{Filter: `site == "lisbon" && territory == "iberia" && left == 0`})
		return err == nil && len(page.Items) == 1, err
	}))
	for _, p := range c.Replicas {
		if p.Name != "r-lisbon" {
			continue
		}
		conn, err := p.Client()
		must(t, err)
		must(t, Await(ctx, "the freed pages to be erased", func() (bool, error) { return !containsText(t, p.Dir, canaries["iberia"]), nil }))
		wantNoFindings(ctx, t, p.Name, conn)
	}
}

func wantNoFindings(ctx context.Context, t *testing.T, name string, conn *client.Client) {
	t.Helper()
	findings, err := conn.Diagnostics().Check(ctx)
	must(t, err)
	for _, f := range findings {
		t.Errorf("%s: check: %s %s: %s", name, f.Kind, f.Item, f.Message)
	}
}

// containsText reports whether any file under dir contains the text, either verbatim or folded as in the
// indexes.
func containsText(t *testing.T, dir, text string) bool {
	t.Helper()
	found := false
	must(t, filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		b, err := os.ReadFile(path)
		if os.IsNotExist(err) { // the running node renamed a temporary file
			return nil
		}
		for _, s := range append([]string{text, crm.FoldText(text)}, crm.Words(text)...) {
			found = found || bytes.Contains(b, []byte(s)) && len(s) > 6
		}
		return err
	}))
	return found
}
