package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/fscrypt"
	"github.com/tradepost-crm/tradepost/server"
)

const (
	opVaultFill   = "filling of an empty replica with a vault"
	opVaultCommit = "local durable write of an activity of 250 B in a vault"
	opVaultPoint  = "point read in a vault, once its file is in memory"
	opVaultFile   = "32 MiB that are not in memory, read from a vault"
)

var ofVaults = []string{opVaultFill, opVaultCommit, opVaultPoint, opVaultFile}

// vaults measures what it costs to have a branch's data encrypted: two replicas on one file
// system, of which one has a vault.
var vaults = section{
	operations: ofVaults,
	measure:    (*bench).measureVaults,
}

// A vaultRace has the two replicas: with a vault, and without.
type vaultRace struct {
	*cluster
	desks map[bool]*desk
	nodes map[bool]*member
}

func (b *bench) measureVaults(ctx context.Context) (err error) {
	dir, unmount, err := b.encryptable(ctx)
	if err != nil {
		b.note("no vault was measured: %v", err)
		for _, op := range ofVaults {
			b.add(row{operation: op, ours: "-"})
		}
		return nil
	}
	defer func() { err = errors.Join(err, unmount()) }()
	v := &vaultRace{cluster: &cluster{dir: dir}, desks: map[bool]*desk{}, nodes: map[bool]*member{}}
	defer func() { err = errors.Join(err, v.close()) }()
	if err := v.masters(ctx, 1, local); err != nil {
		return err
	}
	if err := v.territories(ctx); err != nil {
		return err
	}
	leader, err := v.leader(ctx)
	if err != nil {
		return err
	}
	d := makeData(42, b.scale/10, 0)
	records, err := fill(ctx, leader, d.items(stock()))
	if err != nil {
		return err
	}
	if err := v.fills(ctx, b, records); err != nil {
		return err
	}
	if err := v.members[0].stop(); err != nil { // what it decides would disturb
		return err
	}
	for with, m := range v.nodes {
		v.desks[with] = &desk{bench: b, branch: m.Replica(), size: sizes{contacts: len(d.contacts) - 1, big: min(bigOnes, len(d.accounts)-1)}}
	}
	return v.races(ctx, b)
}

// encryptable mounts a file system of its own that can encrypt.
func (b *bench) encryptable(ctx context.Context) (dir string, unmount func() error, err error) {
	if dir, err = b.subdir("disk"); err != nil {
		return "", nil, err
	}
	image := filepath.Join(b.dir, "image")
	for _, command := range [][]string{{"truncate", "-s", "8G", image}, {"mkfs.ext4", "-q", "-O", "encrypt", image}, {"mount", "-o", "loop", image, dir}} {
		if out, err := exec.CommandContext(ctx, command[0], command[1:]...).CombinedOutput(); err != nil {
			return "", nil, fmt.Errorf("%s: %w %s", command[0], err, strings.TrimSpace(string(out)))
		}
	}
	return dir, func() error { return unix.Unmount(dir, 0) }, nil
}

// fills has empty replicas filled in turn, and keeps the last two.
func (v *vaultRace) fills(ctx context.Context, b *bench, records int) error {
	took := map[bool][]time.Duration{}
	for n := range 2 * b.rounds {
		with := (n+1)/2%2 == 1                       // each goes first as often
		site := "branch-" + strings.Repeat("x", n+1) // the length is the site's id
		if err := v.site(ctx, site); err != nil {
			return err
		}
		m, d, err := v.filled(ctx, site, with)
		if err != nil {
			return err
		}
		took[with] = append(took[with], d)
		if old := v.nodes[with]; old != nil {
			if err := old.stop(); err != nil {
				return err
			}
		}
		v.nodes[with] = m
	}
	closed, plain := median(took[true]), median(took[false])
	if b.wants(opVaultFill) {
		rate := func(d time.Duration) string {
			return fmt.Sprintf("%s records/s, %s", grouped(float64(records)/d.Seconds()), span(d))
		}
		b.add(row{operation: opVaultFill, clients: 1, ours: rate(closed), sqlite: "(" + open + ") " + rate(plain), ratio: digits(float64(plain) / float64(closed)),
			budget: vaultBudget.text, met: plain >= closed*9/10})
	}
	return nil
}

// filled makes a replica and returns how long it took to fill it.
func (v *vaultRace) filled(ctx context.Context, site string, withVault bool) (*member, time.Duration, error) {
	env := v.env(nil)
	s, err := v.settings(site)
	if err == nil {
		err = v.admit(ctx, s, auth.RoleReplica, site, env)
	}
	if err == nil && withVault {
		err = poll(ctx, func() error { return server.MakeVault(ctx, s, env) }) // a new cluster makes its keys first
	}
	if err == nil && withVault {
		err = server.OpenVault(ctx, s, env)
	}
	if err != nil {
		return nil, 0, err
	}
	m := &member{role: auth.RoleReplica, settings: s}
	v.members = append(v.members, m)
	began := time.Now()
	if err := m.start(env); err != nil {
		return nil, 0, err
	}
	err = m.ready(ctx)
	return m, time.Since(began), err
}

var vaultBudget = budget{"≥ 0.9 of one without", func(r result) bool { return r.ratio >= 0.9 }}

// races lets the two replicas take turns: many short ones, because what they differ by is less than
// what a machine does from one second to the next.
func (v *vaultRace) races(ctx context.Context, b *bench) error {
	defer func(o options) { b.options = o }(b.options)
	b.rounds, b.slice = 10*b.rounds, b.slice/10
	contest := func(operation string, clients int, run func(k *desk, ctx context.Context) error) error {
		of := func(k *desk) func(context.Context, int) error {
			return func(ctx context.Context, _ int) error { return run(k, ctx) }
		}
		return b.contest(ctx, operation, clients, vaultBudget, side{ours, of(v.desks[true])}, side{open, of(v.desks[false])})
	}
	for _, clients := range []int{1, 16} {
		if err := contest(opVaultCommit, clients, func(k *desk, ctx context.Context) error {
			_, err := k.branch.Commit(ctx, newActivity(k.bigAccount(), body120))
			return err
		}); err != nil {
			return err
		}
	}
	for _, m := range v.nodes {
		if err := readAll(filepath.Join(fscrypt.Within(m.settings.Dir), "base.db")); err != nil {
			return err
		}
	}
	if err := contest(opVaultPoint, 1, func(k *desk, ctx context.Context) error { return k.read(ctx, k.point) }); err != nil {
		return err
	}
	files := map[*desk]string{}
	for with, k := range v.desks {
		files[k] = filepath.Join(fscrypt.Within(v.nodes[with].settings.Dir), "large")
		if err := os.WriteFile(files[k], make([]byte, 32<<20), 0o600); err != nil {
			return err
		}
	}
	return contest(opVaultFile, 1, func(k *desk, _ context.Context) error { return readCold(files[k]) })
}

// readCold reads a file whole after the system was told to forget it. What the loop device reads
// stays in memory, so this is the time of the file system and of decryption alone.
func readCold(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := errors.Join(f.Sync(), unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED)); err != nil {
		return err
	}
	return readAll(path)
}

func readAll(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = io.Copy(io.Discard, f)
	return err
}
