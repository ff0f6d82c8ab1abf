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

// tradepost runs a command in the test process against d, which may be nil.
func tradepost(tb testing.TB, d *testNode, stdin string, args ...string) result {
	tb.Helper()
	return runWithProcess(tb, d, nil, stdin, args...)
}

func runWithProcess(tb testing.TB, d *testNode, configure func(*cli.Process), stdin string, args ...string) result {
	tb.Helper()
	var stdout, stderr bytes.Buffer
	env := map[string]string{"TRADEPOST_DIR": "nowhere"}
	if d != nil {
		env["TRADEPOST_ADDR"], env["TRADEPOST_TOKEN_FILE"] = d.url, d.tokenFile
	}
	process := &cli.Process{
		Stdin: strings.NewReader(stdin), Stdout: &stdout, Stderr: &stderr, Now: func() time.Time { return noon.Add(time.Minute) },
		LookupEnv:   func(name string) (string, bool) { v, ok := env[name]; return v, ok },
		Open:        func(name string) (cli.File, error) { return os.Open(name) },
		Create:      func(name string) (cli.File, error) { return os.Create(name) },
		CatchHangup: func() <-chan os.Signal { return nil },
		ReadFile:    os.ReadFile, Remove: os.Remove, MkdirAll: os.MkdirAll, WriteFile: os.WriteFile, Exit: func(int) { tb.Error("the command called Exit") },
	}
	if configure != nil {
		configure(process)
	}
	code := run(context.Background(), process, args)
	return result{code, stdout.String(), stderr.String()}
}

// mustRun runs a command that must succeed, and returns its standard output.
func mustRun(tb testing.TB, d *testNode, args ...string) string {
	tb.Helper()
	r := tradepost(tb, d, "", args...)
	if r.code != cli.ExitOK {
		tb.Fatalf("tradepost %s: exit %d\n%s%s", strings.Join(args, " "), r.code, r.stdout, r.stderr)
	}
	return r.stdout
}

// A result is the exit code and output of a command.
type result struct {
	code           int
	stdout, stderr string
}
