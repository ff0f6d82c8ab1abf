package e2e

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/emersion/go-imap/v2/imapclient"
)

const (
	dovecotUser     = "sales@tradepost.example"
	dovecotPassword = "secret"
	dovecotToken    = "access-token" // valid only with XOAUTH2
	dovecotFolder   = "Customers"    // unlike INBOX, it can be deleted
)

// dovecotConfig is for Dovecot 2.3.
const dovecotConfig = `
base_dir = $dir/run
state_dir = $dir/run
log_path = $dir/log
protocols = imap
listen = $host
ssl = no
auth_failure_delay = 0
auth_mechanisms = plain xoauth2
default_login_user = $login
default_internal_user = $user
default_internal_group = $group
first_valid_uid = 1
mail_location = mdbox:~/mail
mail_fsync = never
namespace inbox {
  inbox = yes
  mailbox Filed {
    special_use = \Sent
  }
}
passdb {
  driver = static
  mechanisms = xoauth2
  args = password=` + dovecotToken + `
}
passdb {
  driver = static
  mechanisms = plain
  args = password=` + dovecotPassword + `
}
userdb {
  driver = static
  args = uid=$user gid=$group home=$dir/home
}
service anvil {
  unix_listener anvil-auth-penalty {
    mode = 0
  }
  chroot =
}
service imap-login {
  chroot =
  inet_listener imap {
    port = $port
  }
}
`

// A dovecot is a running IMAP server with one account.
type dovecot struct {
	addr string
	imap *imapclient.Client
}

func startDovecot(ctx context.Context, t *testing.T) *dovecot {
	if _, err := exec.LookPath("dovecot"); err != nil {
		t.Skip("needs dovecot")
	}
	dir, err := os.MkdirTemp("", "dovecot-") // t.TempDir is too long for a socket, and closed to other users
	must(t, err)
	t.Cleanup(func() { must(t, os.RemoveAll(dir)) })
	owner, err := user.Current()
	must(t, err)
	login := owner.Username
	if owner.Uid == "0" { // Dovecot does not serve mail as root
		login = "dovenull"
		owner, err = user.Lookup("dovecot")
		must(t, err)
		must(t, os.Chmod(dir, 0o777|os.ModeSticky))
	}
	group, err := user.LookupGroupId(owner.Gid)
	must(t, err)
	addrs, err := freePorts(1)
	must(t, err)
	d, config := &dovecot{addr: addrs[0]}, filepath.Join(dir, "dovecot.conf")
	host, port, _ := net.SplitHostPort(d.addr)
	values := strings.NewReplacer("$dir", dir, "$host", host, "$port", port, "$login", login, "$user", owner.Username, "$group", group.Name)
	must(t, os.WriteFile(config, []byte(values.Replace(dovecotConfig)), 0o644))
	cmd := exec.Command("dovecot", "-F", "-c", config)
	cmd.Stderr = os.Stderr
	must(t, cmd.Start())
	t.Cleanup(func() {
		if log, _ := os.ReadFile(filepath.Join(dir, "log")); t.Failed() {
			t.Logf("end of Dovecot's log:\n%s", log[max(0, len(log)-2000):])
		}
		must(t, cmd.Process.Signal(syscall.SIGTERM))
		must(t, cmd.Wait())
	})
	must(t, Await(ctx, fmt.Sprint("Dovecot at ", d.addr), func() (bool, error) {
		d.imap, err = imapclient.DialInsecure(d.addr, nil)
		return err == nil, err
	}))
	t.Cleanup(func() { d.imap.Close() })
	must(t, d.imap.Login(dovecotUser, dovecotPassword).Wait())
	must(t, d.imap.Create(dovecotFolder, nil).Wait())
	return d
}

// add appends messages to the folder, and returns its UIDVALIDITY.
func (d *dovecot) add(t *testing.T, messages ...[]byte) (validity uint32) {
	for _, raw := range messages {
		cmd := d.imap.Append(dovecotFolder, int64(len(raw)), nil)
		_, err := cmd.Write(raw)
		must(t, err)
		must(t, cmd.Close())
		result, err := cmd.Wait()
		must(t, err)
		validity = result.UIDValidity
	}
	return validity
}

// recreate replaces the folder with an empty one, as a migration to another server would.
func (d *dovecot) recreate(t *testing.T) {
	must(t, d.imap.Delete(dovecotFolder).Wait())
	must(t, d.imap.Create(dovecotFolder, nil).Wait())
}
