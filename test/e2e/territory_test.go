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

// canaries are names that occur nowhere else: one territory each.
var canaries = map[string]string{"iberia": "Quetzalcoatlus Conservas", "nordic": "Xylotrechus Fjordbruk", "levant": "Zyzzogeton Olive Press"}

// TestTerritories_NoForeignByte: a replica granted one of three territories has
// no byte of the others on its disk, and a territory it loses leaves none.
func TestTerritories_NoForeignByte(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	c := startCluster(ctx, t, t.TempDir(), 1, map[string][]string{"lisbon": {"iberia"}, "oslo": {"nordic"}, "haifa": {"levant"}})
	head, err := c.Masters[0].Client()
	must(t, err)
	for territory, name := range canaries {
		a, err := head.Create(ctx, "account", api.Fields{"name": name, "territory": territory}, 0)
		must(t, err)
		_, err = head.Create(ctx, "contact", api.Fields{"last_name": name, "account": a.Item.ID}, 0)
		must(t, err)
	}
	own := map[string]string{"r-lisbon": "iberia", "r-oslo": "nordic", "r-haifa": "levant"}
	for _, p := range c.Replicas {
		client, err := p.Client()
		must(t, err)
		must(t, awaitRev(ctx, client, headOf(ctx, t, c)))
		noFindings(ctx, t, p.Name, client)
		for territory, name := range canaries {
			if got := holds(t, p.Dir, name); got != (territory == own[p.Name]) {
				t.Errorf("%s holds bytes of %s: %v", p.Name, territory, got)
			}
		}
	}
	loses(ctx, t, c, head)
}

// loses takes lisbon's territory away and waits for the proof of the purge.
func loses(ctx context.Context, t *testing.T, c *Cluster, head *client.Client) {
	t.Helper()
	if _, err := c.Masters[0].run(ctx, "territory revoke", at(c.Masters[0], "lisbon", "iberia", "--yes")...); err != nil {
		t.Fatal(err)
	}
	must(t, Await(ctx, "the proof of the purge", func() (bool, error) {
		page, _, err := head.Page(ctx, "purge", client.Query{Filter: `site == "lisbon" && territory == "iberia" && left == 0`})
		return err == nil && len(page.Items) == 1, err
	}))
	for _, p := range c.Replicas {
		if p.Name != "r-lisbon" {
			continue
		}
		conn, err := p.Client()
		must(t, err)
		must(t, Await(ctx, "the freed pages to go", func() (bool, error) { return !holds(t, p.Dir, canaries["iberia"]), nil }))
		noFindings(ctx, t, p.Name, conn)
	}
}

func noFindings(ctx context.Context, t *testing.T, name string, conn *client.Client) {
	t.Helper()
	findings, err := conn.Check(ctx)
	must(t, err)
	for _, f := range findings {
		t.Errorf("%s: check: %s %s: %s", name, f.Kind, f.Item, f.Message)
	}
}

// holds reports whether any file below dir contains the text, as written or
// folded as the indexes keep it.
func holds(t *testing.T, dir, text string) bool {
	t.Helper()
	found := false
	must(t, filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		b, err := os.ReadFile(path)
		if os.IsNotExist(err) { // the node runs, and has renamed a temporary file
			return nil
		}
		for _, s := range append([]string{text, crm.FoldText(text)}, crm.Words(text)...) {
			found = found || bytes.Contains(b, []byte(s)) && len(s) > 6
		}
		return err
	}))
	return found
}
