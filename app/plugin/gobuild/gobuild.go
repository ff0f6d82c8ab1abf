// Package gobuild builds plug-in projects for the CLI. It is separate from package plugin so that the server imports no
// code that starts another program.
package gobuild

import (
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/plugin"
)

// Build compiles the project in dir with the go command, and returns the plug-in's name and package. It writes the
// compiler's errors to messages.
func Build(ctx context.Context, dir string, messages io.Writer) (name string, pkg []byte, err error) {
	text, err := os.ReadFile(filepath.Join(dir, "plugin.yaml"))
	if err != nil {
		return "", nil, app.Invalid(dir, "cannot read plugin.yaml: %v; create a project with `tradepost plugin new`", errors.Unwrap(err))
	}
	if name, err = plugin.NameOf(text); err != nil {
		return "", nil, err
	}
	tmp, err := os.MkdirTemp("", "tradepost-plugin")
	if err != nil {
		return "", nil, err
	}
	defer os.RemoveAll(tmp)
	output := filepath.Join(tmp, "plugin.wasm")
	cmd := exec.CommandContext(ctx, "go", "build", "-buildmode=c-shared", "-buildvcs=false", "-trimpath", "-ldflags=-s -w", "-o", output, ".")
	cmd.Dir, cmd.Stderr = dir, messages
	cmd.Env = append(cmd.Environ(), "GOOS=wasip1", "GOARCH=wasm", "CGO_ENABLED=0", "GOWORK=off")
	if err := cmd.Run(); errors.Is(err, exec.ErrNotFound) {
		return "", nil, app.Invalid(dir, "cannot build the plug-in without the go command; install Go 1.24 or later")
	} else if err != nil {
		return "", nil, app.Invalid(dir, "go build failed (%v); fix the errors above", err)
	}
	module, err := os.ReadFile(output)
	if err == nil {
		pkg, err = plugin.Pack(text, module)
	}
	return name, pkg, err
}
