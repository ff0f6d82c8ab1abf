package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"
)

// A machine is a network namespace with its own host name, /etc/hosts, /var/lib and home directory, and no systemd.
type machine struct {
	*Netns
	ctx  context.Context
	t    *testing.T
	name string
	home string
	env  []string
}

// enterMachine runs the command line $1. `ip netns exec` has already made the mounts private.
const enterMachine = `hostname "$0"
mount --bind hosts /etc/hosts
mount --bind lib /var/lib
[ ! -d /run/systemd ] || mount -t tmpfs none /run/systemd
eval "exec env ${1#sudo }"`

// newMachine attaches a machine to w, and installs the binary on it.
func newMachine(ctx context.Context, t *testing.T, w *Wan, name string) *machine {
	t.Helper()
	m := &machine{Netns: addNetns(t, w), ctx: ctx, t: t, name: name, home: t.TempDir()}
	bin, err := sharedBinary()
	must(t, err)
	must(t, os.Symlink(bin, m.path("tradepost")))
	must(t, os.Mkdir(m.path("lib"), 0o755))
	m.env = []string{"HOME=" + m.home, "PATH=" + m.home + ":" + os.Getenv("PATH")}
	m.setHosts("")
	return m
}

func (m *machine) path(name string) string { return filepath.Join(m.home, name) }

func (m *machine) write(name, text string) {
	m.t.Helper()
	must(m.t, os.WriteFile(m.path(name), []byte(text), 0o644))
}

// setHosts sets the names that the machine resolves. As on Debian, its own name resolves to a loopback address.
func (m *machine) setHosts(lines string) {
	m.write("hosts", fmt.Sprintf("127.0.0.1 localhost\n127.0.1.1 %[1]s.example.com %[1]s\n%s", m.name, lines))
}

func (m *machine) command(ctx context.Context, line string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "ip", "netns", "exec", m.Name, "unshare", "--uts", "sh", "-ec", enterMachine, m.name, line)
	cmd.Dir, cmd.Env, cmd.WaitDelay = m.home, m.env, 30*time.Second
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	return cmd
}

// try runs a command line, and returns its standard output. The error includes its standard error.
func (m *machine) try(line string) (string, error) {
	var stderr strings.Builder
	cmd := m.command(m.ctx, line)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s$ %s: %w\n%s%s", m.name, line, err, out, &stderr)
	}
	return string(out), err
}

func (m *machine) run(line string) string {
	m.t.Helper()
	out, err := m.try(line)
	must(m.t, err)
	return out
}

// await repeats a command line until it succeeds and its output matches a regular expression.
func (m *machine) await(line, pattern string) (out string) {
	m.t.Helper()
	must(m.t, awaitEvery(m.ctx, 500*time.Millisecond, pattern+" at "+m.name, func() (_ bool, err error) {
		if out, err = m.try(line); err != nil {
			return false, err
		}
		return regexp.MustCompile(pattern).MatchString(out), fmt.Errorf("%s printed %s", line, out)
	}))
	return out
}

// start runs a server until stop is called or the test ends. It waits until the server prints a match of a regular
// expression, and returns the match.
func (m *machine) start(line, pattern string) (match string, stop func()) {
	m.t.Helper()
	log, err := os.CreateTemp(m.home, "log")
	must(m.t, err)
	defer log.Close()
	ctx, cancel := context.WithCancel(m.ctx)
	cmd := m.command(ctx, line)
	cmd.Stdout, cmd.Stderr = log, log
	must(m.t, cmd.Start())
	exited := make(chan struct{})
	go func() {
		_ = cmd.Wait() // the log has the reason
		cancel()
		close(exited)
	}()
	stop = func() { cancel(); <-exited }
	m.t.Cleanup(func() {
		stop()
		if text, err := os.ReadFile(log.Name()); err == nil && m.t.Failed() {
			m.t.Logf("%s$ %s\n%s", m.name, line, text)
		}
	})
	must(m.t, Await(ctx, pattern+" at "+m.name, func() (bool, error) {
		text, err := os.ReadFile(log.Name())
		match = string(regexp.MustCompile(pattern).Find(text))
		return match != "", err
	}))
	return match, stop
}

// lanGateway is the address of the gateway in every office.
const lanGateway = "192.168.1.1"

// moveToLAN takes machines off the WAN, and puts them on a private network behind gateway, which forwards nothing.
func moveToLAN(gateway *machine, machines ...*machine) {
	gateway.run("ip link add name lan up type bridge")
	gateway.run("ip addr add " + lanGateway + "/24 dev lan")
	gateway.run("sysctl net.ipv4.ip_forward=0")
	for i, m := range machines {
		must(m.t, runCommand(m.ctx, "ip", "-n", m.wan.name, "link", "set", m.veth, "netns", gateway.Name))
		gateway.run("ip link set " + m.veth + " master lan up")
		m.Host = fmt.Sprintf("192.168.1.%d", 10+i)
		m.run("ip addr flush dev eth0")
		m.run("ip addr add " + m.Host + "/24 dev eth0")
		m.run("ip route add default via " + lanGateway)
	}
}
