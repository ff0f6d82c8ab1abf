package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"
)

// postgresBin is the directory of Debian's PostgreSQL 15 binaries.
const postgresBin = "/usr/lib/postgresql/15/bin"

const postgresPackage = "postgresql-15 from Debian"

// pgClients is the number of connections to open, one per client.
const pgClients = 64

// A postgresServer is a temporary PostgreSQL server. It listens on loopback TCP, and on a Unix socket in its directory.
type postgresServer struct {
	dir, port, password string

	server *exec.Cmd
	conns  []*pgx.Conn
}

// loopback is the host at which a postgresServer accepts TCP connections.
const loopback = "127.0.0.1"

// startPostgres starts a server in dir, connects to it at host, and loads the data set. The error wraps
// exec.ErrNotFound if PostgreSQL is not installed.
func startPostgres(ctx context.Context, dir, host string, d *data) (*postgresServer, error) {
	p, err := newPostgres(ctx, dir)
	if err != nil {
		return nil, err
	}
	if err = p.start(ctx, host, pgClients); err == nil {
		err = p.load(ctx, schemaSQL, d.tables(), strings.Split(indexSQL, ";"))
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("start PostgreSQL: %w", err), p.close())
	}
	return p, nil
}

// pgCommand returns a command for a PostgreSQL binary. If this process is root, the command runs as the
// postgres user, because PostgreSQL refuses to run as root.
func pgCommand(ctx context.Context, name string, dir string, args ...string) (*exec.Cmd, error) {
	cmd := exec.CommandContext(ctx, filepath.Join(postgresBin, name), args...)
	cmd.Dir, cmd.Env = dir, []string{"LC_ALL=C.UTF-8", "PATH=" + os.Getenv("PATH")}
	if os.Geteuid() != 0 {
		return cmd, nil
	}
	u, err := user.Lookup("postgres")
	if err != nil {
		return nil, err
	}
	uid, err1 := strconv.Atoi(u.Uid)
	gid, err2 := strconv.Atoi(u.Gid)
	if err := errors.Join(err1, err2, os.Chown(dir, uid, gid)); err != nil {
		return nil, err
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}, Setpgid: true}
	return cmd, nil
}

// newPostgres creates an empty database in dir. The error wraps exec.ErrNotFound if PostgreSQL is not installed.
func newPostgres(ctx context.Context, dir string) (*postgresServer, error) {
	if _, err := os.Stat(filepath.Join(postgresBin, "initdb")); errors.Is(err, fs.ErrNotExist) {
		return nil, &exec.Error{Name: postgresBin, Err: exec.ErrNotFound}
	}
	p := &postgresServer{dir: dir, password: rand.Text()}
	// Only the server's user can enter dir, but any user of the machine can reach the TCP port.
	if err := os.WriteFile(filepath.Join(dir, "pwfile"), []byte(p.password), 0o644); err != nil {
		return nil, err
	}
	initdb, err := pgCommand(ctx, "initdb", dir, "--auth-local=trust", "--auth-host=scram-sha-256", "--pwfile=pwfile",
		"-U", "bench", "-E", "UTF8", "--locale=C.UTF-8", "-D", "data")
	if err != nil {
		return nil, err
	}
	if out, err := initdb.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("initdb: %w: %s", err, out)
	}
	return p, nil
}

// start starts the server and opens one connection per client. host is loopback, or the server's directory for the
// Unix socket. The caller must close the server even after an error, and may then start it again.
func (p *postgresServer) start(ctx context.Context, host string, clients int) error {
	addr, err := freeAddr()
	if err != nil {
		return err
	}
	p.port = strings.TrimPrefix(addr, loopback+":")
	// The server outlives ctx so that close can shut it down cleanly.
	server, err := pgCommand(context.WithoutCancel(ctx), "postgres", p.dir, "-D", "data", "-k", p.dir, "-h", loopback, "-p", p.port,
		"-c", "shared_buffers=512MB", "-c", "random_page_cost=1.1", "-c", "fsync=on", "-c", "synchronous_commit=on", "-c", "max_connections=100")
	if err != nil {
		return err
	}
	if _, err := startDaemon(server, filepath.Join(p.dir, "log")); err != nil {
		return err
	}
	p.server = server
	return p.connect(ctx, host, clients)
}

// connect opens one connection per client, retrying while the server starts.
func (p *postgresServer) connect(ctx context.Context, host string, clients int) error {
	cfg, err := pgx.ParseConfig(fmt.Sprintf("host=%s port=%s user=bench password=%s dbname=postgres sslmode=disable", host, p.port, p.password))
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	for len(p.conns) < clients {
		c, err := pgx.ConnectConfig(ctx, cfg)
		if err == nil {
			p.conns = append(p.conns, c)
			continue
		}
		select {
		case <-time.After(50 * time.Millisecond):
		case <-ctx.Done():
			return err
		}
	}
	return nil
}

// load creates the tables, copies their rows, runs the statements that create the indexes, and gathers statistics.
func (p *postgresServer) load(ctx context.Context, schema string, tables []table, indexes []string) error {
	c := p.conns[0]
	if _, err := c.Exec(ctx, schema); err != nil {
		return err
	}
	for _, t := range tables {
		next, stop := iter.Pull(t.rows)
		_, err := c.CopyFrom(ctx, pgx.Identifier{t.name}, t.columns, pgx.CopyFromFunc(func() ([]any, error) {
			values, _ := next() // nil ends the copy
			return values, nil
		}))
		stop()
		if err != nil {
			return fmt.Errorf("%s: %w", t.name, err)
		}
	}
	for _, text := range append(indexes, "VACUUM ANALYZE", "CHECKPOINT") {
		if _, err := c.Exec(ctx, text); err != nil {
			return err
		}
	}
	return nil
}

// query fetches rows, and decodes them only if row is not nil.
func (p *postgresServer) query(ctx context.Context, client int, text string, row func([]any), args ...any) (n int, err error) {
	rows, err := p.conns[client].Query(ctx, text, args...)
	if err != nil {
		return 0, err
	}
	defer rows.Close()
	for ; rows.Next(); n++ {
		if row == nil {
			rows.RawValues()
			continue
		}
		values, err := rows.Values()
		if err != nil {
			return n, err
		}
		row(values)
	}
	return n, rows.Err()
}

func (p *postgresServer) exec(ctx context.Context, client int, text string, args ...any) error {
	_, err := p.conns[client].Exec(ctx, text, args...)
	return err
}

// close stops the server and waits for it to exit.
func (p *postgresServer) close() error {
	var errs []error
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	for _, c := range p.conns {
		errs = append(errs, c.Close(ctx))
	}
	if p.server != nil {
		errs = append(errs, p.server.Process.Signal(syscall.SIGINT)) // fast shutdown
		errs = append(errs, p.server.Wait())
	}
	p.conns, p.server = nil, nil
	return errors.Join(errs...)
}
