package main

import (
	"bytes"
	"context"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

// tradepost runs a command in process against d, which may be nil.
func tradepost(tb testing.TB, d *desk, stdin string, args ...string) result {
	tb.Helper()
	return runIn(tb, d, nil, stdin, args...)
}

func runIn(tb testing.TB, d *desk, edit func(*cli.World), stdin string, args ...string) result {
	tb.Helper()
	var out, errs bytes.Buffer
	env := map[string]string{"TRADEPOST_DIR": "nowhere"}
	if d != nil {
		env["TRADEPOST_ADDR"], env["TRADEPOST_TOKEN_FILE"] = d.url, d.token
	}
	w := &cli.World{
		Stdin: strings.NewReader(stdin), Stdout: &out, Stderr: &errs, Now: func() time.Time { return noon.Add(time.Minute) },
		Lookup:   func(name string) (string, bool) { v, ok := env[name]; return v, ok },
		Open:     func(name string) (cli.File, error) { return os.Open(name) },
		Create:   func(name string) (cli.File, error) { return os.Create(name) },
		ReadFile: os.ReadFile, Remove: os.Remove, MkdirAll: os.MkdirAll, WriteFile: os.WriteFile, Exit: func(int) { tb.Error("the command called Exit") },
	}
	if edit != nil {
		edit(w)
	}
	code := run(context.Background(), w, args)
	return result{code, out.String(), errs.String()}
}

// ok runs a command that must succeed, and returns its standard output.
func ok(tb testing.TB, d *desk, args ...string) string {
	tb.Helper()
	r := tradepost(tb, d, "", args...)
	if r.code != cli.ExitOK {
		tb.Fatalf("tradepost %s: exit %d\n%s%s", strings.Join(args, " "), r.code, r.stdout, r.stderr)
	}
	return r.stdout
}
