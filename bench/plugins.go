package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/plugin"
	"github.com/tradepost-crm/tradepost/app/plugin/gobuild"
	"github.com/tradepost-crm/tradepost/app/plugin/sandbox"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	opHookCompiler    = "time that the VAT hook adds to an edit, compiler"
	opHookInterpreter = "time that the VAT hook adds to an edit, interpreter"
)

// plugins measures the VAT example on both engines. Its edits are dry runs, because the variation of fsync would hide
// the hook's time.
var plugins = section{
	name:       "plugins",
	title:      "Plug-ins",
	operations: []string{opHookCompiler, opHookInterpreter},
	measure:    (*bench).measurePlugins,
}

func (b *bench) measurePlugins(ctx context.Context) error {
	dir := filepath.Join(b.dir, "vat")
	if err := plugin.NewProject(dir, "vat"); err != nil {
		return err
	}
	_, pkg, err := gobuild.Build(ctx, dir, os.Stderr)
	if err != nil {
		return err
	}
	return errors.Join(b.measureHook(ctx, opHookCompiler, sandbox.Compiler, pkg), b.measureHook(ctx, opHookInterpreter, sandbox.Interpreter, pkg))
}

func (b *bench) measureHook(ctx context.Context, operation string, engine sandbox.Engine, pkg []byte) (err error) {
	if !b.selected(operation) {
		return nil
	}
	c := &cluster{dir: filepath.Join(b.dir, string(engine)), serveHTTP: true}
	defer func() { err = errors.Join(err, c.close()) }()
	env := c.env(nil)
	env.InterpretPlugins = engine == sandbox.Interpreter
	m, err := c.join(ctx, headOffice, auth.RoleMaster, headOffice, env)
	if err != nil {
		return err
	}
	token, err := m.AdminToken()
	if err = errors.Join(err, m.awaitReady(ctx)); err != nil {
		return err
	}
	admin := (&client.Client{BaseURL: "http://" + m.HTTPAddr(), Token: token}).Plugins()
	if p, err := admin.Install(ctx, bytes.NewReader(pkg), false); err != nil {
		return err
	} else if p.Engine != string(engine) {
		return fmt.Errorf("the %s is not available on this machine", engine)
	}
	with, err := b.timeVATEdits(ctx, m.API(), "DE136695976")
	if err != nil {
		return err
	}
	if _, err := admin.SetEnabled(ctx, "vat", false); err != nil {
		return err
	}
	without, err := b.timeVATEdits(ctx, m.API(), enteredVATNumber)
	if err != nil {
		return err
	}
	first := with[0] - median(without)
	added := median(with) - median(without)
	r := row{operation: operation, clients: 1, ours: fmt.Sprintf("median %s, first call %s", formatDuration(added), formatDuration(first))}
	if engine == sandbox.Compiler {
		r.budget, r.met = "≤ "+formatDuration(time.Millisecond), added <= time.Millisecond
	}
	b.add(r)
	return nil
}

const enteredVATNumber = "de 136 695 976"

// timeVATEdits times the creation of accounts, and checks that each ends up with the VAT number want.
func (b *bench) timeVATEdits(ctx context.Context, node app.Node, want string) (times []time.Duration, err error) {
	var account *crm.Entity
	if _, err := node.Read(ctx, app.Local, func(rd *store.Reader) error { account = rd.Schema().Entity("account"); return nil }); err != nil {
		return nil, err
	}
	cells, err := app.ParseFields(account, api.Fields{"name": "Acme", "eu_vat_number": enteredVATNumber})
	if err != nil {
		return nil, err
	}
	op := crm.Op{Kind: crm.OpCreate, Entity: account.ID, Record: crm.RecordID{}.Derive("vat"), Cells: cells}
	req := crm.Request{Actor: "bench", Intent: "account.create", Ops: []crm.Op{op}}
	for range 100 * b.rounds {
		began := time.Now()
		decision, err := node.Try(ctx, req)
		if times = append(times, time.Since(began)); err != nil {
			return nil, err
		}
		if got := decision.Writes[0].Value(account.Field("eu_vat_number").ID).Str(); got != want {
			return nil, fmt.Errorf("the VAT number is %q, want %q", got, want)
		}
	}
	return times, nil
}
