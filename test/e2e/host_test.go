package e2e

import (
	"context"
	"crypto/rand"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
)

// The host is killed as soon as each command has changed its directory. Repeating the command must finish the work, and
// no organization may lose an acknowledged edit.
func TestHost_KilledDuringCommands(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	bin, err := sharedBinary()
	check(err)
	h, err := NewHost(bin, t.TempDir())
	check(err)
	defer func() { _ = h.Stop() }()
	check(h.Start(ctx))
	var output string
	org := func(command string) (err error) {
		output, err = h.run(ctx, "org "+command, "--addr", h.httpAddr, "--token-file", filepath.Join(h.Dir, "admin.token"), "--yes")
		return err
	}
	accounts := map[string][]string{}
	verifyAndEdit := func(name string) {
		t.Helper()
		c, err := h.OrgClient(name)
		check(err)
		for _, id := range accounts[name] {
			check(c.Do(ctx, "GET", "/api/v1/account/"+id, nil, nil))
		}
		r, err := c.Records().Create(ctx, "account", api.Fields{"name": rand.Text()}, 0)
		check(err)
		accounts[name] = append(accounts[name], r.Item.ID)
	}
	exists := func(pattern string) bool {
		files, _ := filepath.Glob(filepath.Join(h.Dir, pattern))
		return len(files) > 0
	}
	killDuring := func(command, file string) {
		t.Helper()
		verifyAndEdit("other")
		done := make(chan error, 1)
		go func() { done <- org(command) }()
		check(awaitEvery(ctx, 100*time.Microsecond, file, func() (bool, error) { return exists(file) || len(done) > 0, nil }))
		check(h.Kill())
		err := <-done
		t.Logf("%.15s: interrupted: %t", command, err != nil)
		if check(h.Start(ctx)); exists("tmp/*") {
			t.Errorf("%s left temporary files", command)
		}
		if err != nil && (exists("orgs/acme") || command != "delete acme") {
			check(org(command))
		}
		verifyAndEdit("other")
	}
	check(org("create other --admin ana@example.com"))
	killDuring("create acme --admin ana@example.com", "tmp/*/node/master.db")
	verifyAndEdit("acme")
	dir := t.TempDir()
	if err := org("move out acme --dir " + dir); err == nil || !strings.Contains(err.Error()+output, "--sync") {
		t.Fatalf("a move without the new address: %v", err)
	}
	killDuring("move out acme --sync 127.0.0.1:7400 --dir "+dir, "tmp/*.tar.gz")
	killDuring("move in acme --dir "+dir, "tmp/*/node/master.db")
	verifyAndEdit("acme")
	acme, err := h.OrgClient("acme")
	check(err)
	_, err = acme.Records().Create(ctx, "user", api.Fields{"name": "Ana", "email": "ana@example.com", "roles": []string{"admin"}}, 0)
	check(err)
	check(org("suspend acme"))
	for format, want := range map[string]string{"table": `acme +suspended .* 1 of 100`, "json": `(?s)"schema_version": 1.*"suspended"`} {
		if check(org("list -o " + format)); !regexp.MustCompile(want).MatchString(output) {
			t.Errorf("org list as %s:\n%s", format, output)
		}
	}
	if killDuring("delete acme", "tmp/deleted-*"); exists("orgs/acme") {
		t.Error("the organization was not deleted")
	}
}
