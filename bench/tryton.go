package main

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
)

const trytonPassword = "gravel-umbrella-sonata-8"

// A trytonServer is the Tryton business application on PostgreSQL, with the accounts of the data set as
// parties. It has no equivalent of the record page or the report without many more modules.
type trytonServer struct {
	db      *postgresServer
	server  *daemon
	addr    string
	session string // the Authorization header
}

// startTryton starts a server in dir and loads the accounts. The error wraps exec.ErrNotFound if Tryton or
// PostgreSQL is not installed.
func startTryton(ctx context.Context, dir string, d *data) (_ *trytonServer, err error) {
	if _, err := exec.LookPath("trytond"); err != nil {
		return nil, err
	}
	db, err := newPostgres(ctx, dir)
	if err != nil {
		return nil, err
	}
	t := &trytonServer{db: db}
	defer func() {
		if err != nil {
			err = errors.Join(fmt.Errorf("start Tryton: %w", err), t.close())
		}
	}()
	if err := t.db.start(ctx, dir, 1); err != nil {
		return nil, err
	}
	if err := t.start(ctx, dir); err != nil {
		return nil, err
	}
	return t, t.load(ctx, d)
}

// start creates Tryton's tables, starts its server and signs in.
func (t *trytonServer) start(ctx context.Context, dir string) (err error) {
	if t.addr, err = freeAddr(); err != nil {
		return err
	}
	passwordFile := filepath.Join(dir, "password")
	if err := os.WriteFile(passwordFile, []byte(trytonPassword), 0o600); err != nil {
		return err
	}
	env := []string{"LC_ALL=C.UTF-8", "PGHOST=" + dir, "PGPORT=" + t.db.port, "TRYTONPASSFILE=" + passwordFile,
		"TRYTOND_DATABASE__URI=postgresql://bench@/", "TRYTOND_DATABASE__PATH=" + dir, "TRYTOND_WEB__LISTEN=" + t.addr}
	admin := exec.CommandContext(ctx, "trytond-admin", "-d", "postgres", "-u", "party", "--activate-dependencies", "--email", "admin@example.com")
	admin.Env = env
	if out, err := admin.CombinedOutput(); err != nil {
		return fmt.Errorf("trytond-admin: %w: %s", err, out)
	}
	cmd := exec.Command("trytond", "-d", "postgres")
	cmd.Env = env
	server, err := startDaemon(cmd, filepath.Join(dir, "tryton.log"))
	if err != nil {
		return err
	}
	t.server = &server
	return poll(ctx, func() error {
		var session []any // user ID and key
		if err := t.call(ctx, http.DefaultClient, "common.db.login", &session, "admin", map[string]any{"password": trytonPassword}); err != nil {
			return err
		}
		t.session = "Session " + base64.StdEncoding.EncodeToString(fmt.Appendf(nil, "admin:%v:%v", session[0], session[1]))
		return nil
	})
}

func (t *trytonServer) load(ctx context.Context, d *data) error {
	for batch := range slices.Chunk(d.accounts[1:], 500) {
		if err := t.createParties(ctx, http.DefaultClient, mapSlice(batch, func(a account) string { return a.name })...); err != nil {
			return err
		}
	}
	_, err := t.db.conns[0].Exec(ctx, "VACUUM ANALYZE")
	return err
}

func (t *trytonServer) createParties(ctx context.Context, c *http.Client, names ...string) error {
	var ids []int
	err := t.call(ctx, c, "model.party.party.create", &ids, mapSlice(names, func(name string) any { return map[string]any{"name": name} }), struct{}{})
	return checkRowCount(len(ids), len(names), err)
}

// listParties returns the first 50 parties by name.
func (t *trytonServer) listParties(ctx context.Context, c *http.Client) (parties []named, err error) {
	err = t.call(ctx, c, "model.party.party.search_read", &parties, []any{}, 0, 50, [][]string{{"name", "ASC"}}, []string{"name", "code"}, struct{}{})
	return parties, checkRowCount(len(parties), 50, err)
}

// A named is an item of a list.
type named struct{ Name string }

// call makes a JSON-RPC call, and decodes its result into out.
func (t *trytonServer) call(ctx context.Context, c *http.Client, method string, out any, params ...any) error {
	body, err := json.Marshal(map[string]any{"id": 1, "method": method, "params": params})
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+t.addr+"/postgres/", bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	if t.session != "" {
		req.Header.Set("Authorization", t.session)
	}
	resp, err := c.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body) // to the end, so that the connection is reused
	if err != nil {
		return err
	}
	answer := struct{ Result, Error any }{Result: out}
	if err := json.Unmarshal(text, &answer); err != nil || answer.Error != nil {
		return fmt.Errorf("%s: %s: %.1000s", method, resp.Status, text)
	}
	return nil
}

func (t *trytonServer) close() error {
	if t.server != nil {
		t.server.stop()
	}
	return t.db.close()
}
