// Command tradepost runs a node of a Tradepost cluster, and is the command line
// for its admins and for scripts.
//
// The package is main.go and one file a noun. Only main.go touches the process:
// a command sees its arguments, streams, environment and files through a world,
// so that the commands run in memory in a test. Data goes to standard output and
// nothing else does; what is for people's eyes only goes to standard error.
// exit.go has the one table of error codes and exit codes.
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
)

// version is set with -ldflags "-X main.version=…"; see programVersion.
var version string

func main() { os.Exit(mainCode()) }

// mainCode runs the command of this process and returns its exit code.
func mainCode() int {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, stop) // a second signal ends the process at once
	zone := localZone()
	w := &world{
		stdin: os.Stdin, stdout: os.Stdout, stderr: os.Stderr,
		hidden:   func() (string, error) { b, err := term.ReadPassword(int(os.Stdin.Fd())); return string(b), err },
		stdinTTY: terminal(os.Stdin), stdoutTTY: terminal(os.Stdout), stderrTTY: terminal(os.Stderr),
		lookup: os.LookupEnv, now: func() time.Time { return time.Now().In(zone) },
		open:     func(name string) (file, error) { return os.Open(name) },
		create:   func(name string) (file, error) { return os.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600) },
		readFile: os.ReadFile, remove: os.Remove, mkdirAll: os.MkdirAll, writeFile: os.WriteFile, exit: os.Exit,
		restartable: restartable, restart: restart,
	}
	return run(ctx, w, os.Args[1:])
}

// restartable tries the command line of this process on the file that has its name now.
func restartable(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	trial := exec.CommandContext(ctx, os.Args[0], os.Args[1:]...)
	trial.Args = append(trial.Args, "--dry-run")
	out, err := trial.CombinedOutput()
	if said, _, _ := strings.Cut(string(out), "\n"); err != nil {
		return fmt.Errorf("the program on its disk would not start (%w) %s", err, said)
	}
	return nil
}

// restart looks the file up by the name that it was started with, so that a link that was changed
// leads to the new release. The process id stays: no supervisor is needed, and none notices.
func restart() error {
	file, err := exec.LookPath(os.Args[0])
	if err != nil {
		return err
	}
	return syscall.Exec(file, os.Args, os.Environ())
}

// localZone returns the time zone of this computer, by the name that other computers
// know it by if it has one.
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

func terminal(f *os.File) bool { return term.IsTerminal(int(f.Fd())) }
