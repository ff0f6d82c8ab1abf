// Package systemd installs and starts the system service that runs a node. Its functions need root.
package systemd

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"github.com/tradepost-crm/tradepost/configs/packaging"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/server/datadir"
)

// CodeFailed means that the service could not be installed or started.
const CodeFailed crm.Code = "service_failed"

const (
	unit     = "tradepost.service"
	unitPath = "/etc/systemd/system/" + unit
)

// Running reports whether systemd manages this machine, as sd_booted(3) does.
func Running() bool { return datadir.PathExists("/run/systemd/system") }

// Installed reports whether a package or [Install] has written the unit.
func Installed() bool {
	return datadir.PathExists(unitPath) || datadir.PathExists("/usr/lib/systemd/system/"+unit)
}

// Install creates the user, the data directory and the unit, unless a package or an earlier call has.
func Install(ctx context.Context) error {
	sysusers := exec.CommandContext(ctx, "systemd-sysusers", "-")
	sysusers.Stdin = strings.NewReader(packaging.SysusersFile)
	if _, err := output(sysusers); err != nil {
		return err
	}
	if _, err := run(ctx, "install", "-d", "-m", "0700", "-o", packaging.User, "-g", packaging.User, packaging.Dir); err != nil {
		return err
	}
	if Installed() {
		return nil
	}
	binary, err := installBinary()
	if err == nil {
		err = atomicfile.Write(unitPath, []byte(strings.ReplaceAll(packaging.Unit, packaging.Binary, binary)), 0o644)
	}
	if err != nil {
		return &crm.Error{Code: CodeFailed, Op: "install service", Message: "fix the cause, and repeat the command", Err: err}
	}
	return nil
}

// installBinary returns a path of this binary that the service can run. The sandbox hides /home and /tmp.
func installBinary() (string, error) {
	self, err := os.Executable()
	if err != nil || self == packaging.Binary || self == "/usr/local/bin/tradepost" {
		return self, err
	}
	content, err := os.ReadFile(self)
	if err != nil {
		return "", err
	}
	return packaging.Binary, atomicfile.Write(packaging.Binary, content, 0o755)
}

// KeepTrustedCAs gives the service the variables that select the trusted CAs, if any is set.
func KeepTrustedCAs(lookupEnv func(string) (string, bool)) error {
	var lines string
	for _, name := range []string{"SSL_CERT_FILE", "SSL_CERT_DIR"} {
		if value, _ := lookupEnv(name); value != "" {
			lines += fmt.Sprintf("Environment=%q\n", name+"="+strings.ReplaceAll(value, "%", "%%"))
		}
	}
	if lines == "" {
		return nil
	}
	return cmp.Or(os.MkdirAll(unitPath+".d", 0o755), atomicfile.Write(unitPath+".d/trust.conf", []byte("[Service]\n"+lines), 0o644))
}

// Start enables the service, and waits until systemd considers it started. A running service is restarted if restart is
// true, and otherwise reloaded. The error includes the end of the service's log.
func Start(ctx context.Context, restart bool) error {
	verb := "reload-or-restart"
	if restart {
		verb = "restart"
	}
	if _, err := run(ctx, "systemctl", "enable", unit); err != nil { // this also reads changed unit files
		return err
	}
	if _, err := run(ctx, "systemctl", verb, unit); err != nil {
		return cmp.Or(ctx.Err(), failure(ctx))
	}
	return nil
}

// Reload makes the service apply its configuration, if it is running.
func Reload(ctx context.Context) error {
	if _, err := run(ctx, "systemctl", "try-reload-or-restart", unit); err != nil {
		return cmp.Or(ctx.Err(), failure(ctx))
	}
	return nil
}

// CheckActive returns an error like that of [Start] if the service has stopped.
func CheckActive(ctx context.Context) error {
	state, err := run(ctx, "systemctl", "show", "--value", "--property=ActiveState", unit)
	if err != nil || state == "active" || state == "reloading" {
		return err
	}
	return failure(ctx)
}

func failure(ctx context.Context) error {
	_, _ = run(ctx, "journalctl", "--sync")
	log, _ := run(ctx, "journalctl", "--identifier=tradepost", "--lines=3", "--output=cat", "--quiet")
	if i := strings.LastIndex(log, "\ntradepost: "); i >= 0 { // the error with which it exited
		log = log[i+1:]
	}
	message := "fix the cause, and repeat the command; `journalctl -u tradepost` shows: " + strings.ReplaceAll(log, "\n", " | ")
	return &crm.Error{Code: CodeFailed, Op: "start service", Message: message}
}

func run(ctx context.Context, name string, args ...string) (string, error) {
	return output(exec.CommandContext(ctx, name, args...))
}

func output(cmd *exec.Cmd) (string, error) {
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		message := cmp.Or(strings.TrimSpace(stderr.String()), err.Error()) + "; fix the cause, and repeat the command"
		return "", &crm.Error{Code: CodeFailed, Op: strings.Join(cmd.Args, " "), Message: message}
	}
	return strings.TrimSpace(string(out)), nil
}
