// Command tradepost runs a node of a Tradepost cluster and is the CLI for admins and scripts.
//
// Only main.go and package hangup access process state such as files, signals and the environment. commands.go builds
// the command tree from the subpackages of package cli.
package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"golang.org/x/term"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/hangup"
	"github.com/tradepost-crm/tradepost/configs/packaging"
)

// version is set with -ldflags "-X main.version=…"; see buildVersion.
var version string

func main() { os.Exit(runProcess()) }

// runProcess runs the command of this process and returns its exit code.
func runProcess() int {
	// Time.In would drop the monotonic reading, without which periodic tasks stop when the clock is set back.
	time.Local = localZone()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, stop) // a second signal ends the process at once
	process := &cli.Process{
		Command: os.Args[0], Stdin: os.Stdin, Stdout: os.Stdout, Stderr: os.Stderr,
		ReadPassword: func() (string, error) { b, err := term.ReadPassword(int(os.Stdin.Fd())); return string(b), err },
		StdinTTY:     isTerminal(os.Stdin), StdoutTTY: isTerminal(os.Stdout), StderrTTY: isTerminal(os.Stderr),
		LookupEnv: os.LookupEnv, Now: time.Now, ServiceDir: packaging.Dir, IsRoot: os.Geteuid() == 0,
		Open:     func(name string) (cli.File, error) { return os.Open(name) },
		Create:   func(name string) (cli.File, error) { return os.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600) },
		ReadFile: os.ReadFile,
		DirFS:    os.DirFS, Remove: os.Remove, MkdirAll: os.MkdirAll, WriteFile: os.WriteFile, Exit: os.Exit,
		CheckRestart: checkRestart, Restart: func() error { return reexec(os.Args[1:]) }, Exec: reexec,
		CatchHangup: hangup.Catch, ConfigDir: os.UserConfigDir,
	}
	return run(ctx, process, os.Args[1:])
}

// checkRestart checks that a restart would succeed. It runs the binary that is currently on disk, with
// this process's arguments plus --dry-run.
func checkRestart(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	dryRun := exec.CommandContext(ctx, os.Args[0], os.Args[1:]...)
	dryRun.Args = append(dryRun.Args, "--dry-run")
	out, err := dryRun.CombinedOutput()
	if firstLine, _, _ := strings.Cut(string(out), "\n"); err != nil {
		return fmt.Errorf("the binary on disk would not start (%w) %s", err, firstLine)
	}
	return nil
}

// reexec re-executes the binary. It resolves the name that the process was started with, so an updated
// symlink leads to the new version. The process ID does not change, so no supervisor is involved.
func reexec(args []string) error {
	file, err := exec.LookPath(os.Args[0])
	if err != nil {
		return err
	}
	hangup.Ignore()
	return syscall.Exec(file, append([]string{os.Args[0]}, args...), os.Environ())
}

// localZone returns this machine's time zone, under its IANA name if it has one.
func localZone() *time.Location {
	name := os.Getenv("TZ")
	if link, err := os.Readlink("/etc/localtime"); name == "" && err == nil {
		_, name, _ = strings.Cut(link, "zoneinfo/")
	}
	if zone, err := time.LoadLocation(name); name != "" && err == nil {
		return zone
	}
	return time.Local
}

func isTerminal(f *os.File) bool { return term.IsTerminal(int(f.Fd())) }
