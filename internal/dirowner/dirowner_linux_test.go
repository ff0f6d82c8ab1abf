package dirowner

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// hostileDir returns a directory of another user, in which web is a link to a directory of root.
func hostileDir(t *testing.T) string {
	if os.Geteuid() != 0 {
		t.Skip("needs root")
	}
	dir, private := t.TempDir(), t.TempDir()
	if err := errors.Join(os.Chmod(filepath.Dir(dir), 0o755), os.Chown(dir, 4242, 4242), os.Chmod(private, 0o770),
		os.WriteFile(private+"/secret", nil, 0o600), os.Symlink(private, dir+"/web")); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestLinks_GiveNoRightsOfRoot(t *testing.T) {
	dir := hostileDir(t)
	for name, want := range map[string]error{"/own": nil, "/web/secret": fs.ErrPermission} {
		err := Do(dir, func() error {
			l, err := Listen("127.0.0.1:0")
			if err != nil {
				return err
			}
			return errors.Join(l.Close(), os.WriteFile(dir+name, nil, 0o600))
		})
		if !errors.Is(err, want) || os.Geteuid() != 0 {
			t.Errorf("write %s: %v, and the user is now %d", name, err, os.Geteuid())
		}
		if _, err := ReadFile(dir, dir+name); (err == nil) != (want == nil) {
			t.Errorf("read %s: %v", name, err)
		}
	}
}

func TestExec_KeepsOnlyLowPorts(t *testing.T) {
	if dir := os.Getenv("HOSTILE_DIR"); dir != "" {
		t.Fatal(Exec(dir, func() error { return syscall.Exec("/bin/cat", []string{"cat", "/proc/self/status"}, nil) }))
	}
	child := exec.Command(os.Args[0], "-test.run="+t.Name())
	child.Env = []string{"HOSTILE_DIR=" + hostileDir(t)}
	out, err := child.CombinedOutput()
	for _, want := range []string{"Uid:\t4242\t4242\t4242", "Gid:\t4242\t4242\t4242", "CapPrm:\t0000000000000400"} {
		if !strings.Contains(string(out), want) {
			t.Errorf("no %q in %s: %v", want, out, err)
		}
	}
}

func TestRights_AreNotRegainedByAProgram(t *testing.T) {
	dir := hostileDir(t)
	readSecret := func() error { _, err := os.ReadFile(dir + "/web/secret"); return err }
	for name, rights := range map[string]Rights{"Owner": Owner(dir), "Do": func(fn func() error) error { return Do(dir, fn) }} {
		out, err := With(rights, func() ([]byte, error) {
			if asAdmin, after := Admin(readSecret), readSecret(); asAdmin != nil || !errors.Is(after, fs.ErrPermission) {
				t.Errorf("%s: read as the admin: %v, and afterward: %v", name, asAdmin, after)
			}
			return exec.Command("/bin/cat", "/proc/self/status").Output()
		})
		for _, want := range []string{"Uid:\t4242\t4242\t4242", "Gid:\t4242\t4242\t4242", "CapPrm:\t0000000000000000"} {
			if !strings.Contains(string(out), want) {
				t.Errorf("%s: no %q in %s: %v", name, want, out, err)
			}
		}
	}
}
