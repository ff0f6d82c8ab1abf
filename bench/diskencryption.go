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
	"github.com/tradepost-crm/tradepost/server/diskcrypt"
)

const (
	opEncryptedBootstrap = "bootstrap of an empty replica with disk encryption"
	opEncryptedCommit    = "local durable write of an activity of 250 B with disk encryption"
	opEncryptedPoint     = "point read with disk encryption, file in the page cache"
	opEncryptedFile      = "uncached read of 32 MiB with disk encryption"
)

var diskEncryptionOps = []string{opEncryptedBootstrap, opEncryptedCommit, opEncryptedPoint, opEncryptedFile}

// diskEncryption measures the cost of disk encryption. It compares an encrypted and an unencrypted replica
// on the same file system.
var diskEncryption = section{
	name:       "encryption",
	title:      "Disk encryption",
	operations: diskEncryptionOps,
	measure:    (*bench).measureDiskEncryption,
}

// An encryptionBench holds the two replicas. Its maps are keyed by whether the replica is encrypted.
type encryptionBench struct {
	*cluster
	fixtures map[bool]*fixture
	nodes    map[bool]*member
}

func (b *bench) measureDiskEncryption(ctx context.Context) (err error) {
	dir, unmount, err := b.mountEncryptable(ctx)
	if err != nil {
		b.note("skipped disk encryption: %v", err)
		for _, op := range diskEncryptionOps {
			b.add(row{operation: op, ours: "-"})
		}
		return nil
	}
	defer func() { err = errors.Join(err, unmount()) }()
	eb := &encryptionBench{cluster: &cluster{dir: dir}, fixtures: map[bool]*fixture{}, nodes: map[bool]*member{}}
	defer func() { err = errors.Join(err, eb.close()) }()
	if err := eb.startMasters(ctx, 1, localHost); err != nil {
		return err
	}
	if err := eb.createTerritories(ctx); err != nil {
		return err
	}
	leader, err := eb.leader(ctx)
	if err != nil {
		return err
	}
	d := makeData(42, b.scale/10, 0)
	records, err := fill(ctx, leader, d.items(builtinEntities()))
	if err != nil {
		return err
	}
	if err := eb.measureBootstraps(ctx, b, records); err != nil {
		return err
	}
	if err := eb.members[0].stop(); err != nil { // commits on the master would disturb the measurements
		return err
	}
	for encrypted, m := range eb.nodes {
		size := sizes{contacts: len(d.contacts) - 1, bigAccounts: min(bigAccounts, len(d.accounts)-1)}
		eb.fixtures[encrypted] = &fixture{bench: b, branch: m.Replica(), size: size}
	}
	return eb.compareReplicas(ctx, b)
}

// mountEncryptable creates and mounts a file system that supports encryption.
func (b *bench) mountEncryptable(ctx context.Context) (dir string, unmount func() error, err error) {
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

// measureBootstraps bootstraps encrypted and unencrypted replicas in turn, and keeps the last of each
// kind.
func (eb *encryptionBench) measureBootstraps(ctx context.Context, b *bench, records int) error {
	took := map[bool][]time.Duration{}
	for n := range 2 * b.rounds {
		encrypted := (n+1)/2%2 == 1                  // alternate which kind of replica goes first in a round
		site := "branch-" + strings.Repeat("x", n+1) // site names must differ in length, because createSite derives the ID from the length
		if err := eb.createSite(ctx, site); err != nil {
			return err
		}
		m, d, err := eb.bootstrap(ctx, site, encrypted)
		if err != nil {
			return err
		}
		took[encrypted] = append(took[encrypted], d)
		if old := eb.nodes[encrypted]; old != nil {
			if err := old.stop(); err != nil {
				return err
			}
		}
		eb.nodes[encrypted] = m
	}
	encryptedTime, unencryptedTime := median(took[true]), median(took[false])
	if b.selected(opEncryptedBootstrap) {
		rate := func(d time.Duration) string {
			return fmt.Sprintf("%s records/s, %s", formatThousands(float64(records)/d.Seconds()), formatDuration(d))
		}
		b.add(row{
			operation: opEncryptedBootstrap,
			clients:   1,
			ours:      rate(encryptedTime),
			peers:     []string{unencrypted + ": " + rate(unencryptedTime)},
			ratio:     formatNumber(float64(unencryptedTime) / float64(encryptedTime)),
			budget:    "≥ 0.9 × " + unencrypted,
			met:       unencryptedTime >= encryptedTime*9/10,
		})
	}
	return nil
}

// bootstrap creates a replica and returns how long its initial sync took.
func (eb *encryptionBench) bootstrap(ctx context.Context, site string, encrypted bool) (*member, time.Duration, error) {
	env := eb.env(nil)
	s, err := eb.settings(site)
	if err == nil {
		err = eb.admit(ctx, s, auth.RoleReplica, site, env)
	}
	if err == nil && encrypted {
		err = poll(ctx, func() error { return diskcrypt.Enable(ctx, s, env) }) // retry until the new cluster has generated its keys
	}
	if err == nil && encrypted {
		err = diskcrypt.AwaitUnlock(ctx, s, env)
	}
	if err != nil {
		return nil, 0, err
	}
	m := &member{role: auth.RoleReplica, settings: s}
	eb.members = append(eb.members, m)
	began := time.Now()
	if err := m.start(env); err != nil {
		return nil, 0, err
	}
	err = m.awaitReady(ctx)
	return m, time.Since(began), err
}

var encryptionBudget = ratioBudget(unencrypted, 0.9, 0)

// compareReplicas alternates between the two replicas in many short rounds, because the difference between
// them is smaller than the machine's variation from second to second.
func (eb *encryptionBench) compareReplicas(ctx context.Context, b *bench) error {
	defer func(o options) { b.options = o }(b.options)
	b.rounds, b.roundDuration = 10*b.rounds, b.roundDuration/10
	compareOp := func(operation string, clients int, run func(k *fixture, ctx context.Context) error) error {
		runOn := func(k *fixture) func(context.Context, int) error {
			return func(ctx context.Context, _ int) error { return run(k, ctx) }
		}
		engines := []engine{{ours, runOn(eb.fixtures[true])}, {unencrypted, runOn(eb.fixtures[false])}}
		return b.compareAndReport(ctx, operation, clients, encryptionBudget, engines...)
	}
	for _, clients := range []int{1, 16} {
		if err := compareOp(opEncryptedCommit, clients, func(k *fixture, ctx context.Context) error {
			_, err := k.branch.Commit(ctx, newActivity(k.bigAccount(), activityBody))
			return err
		}); err != nil {
			return err
		}
	}
	for _, m := range eb.nodes {
		if err := readAll(filepath.Join(fscrypt.DataPath(m.settings.Dir), "base.db")); err != nil {
			return err
		}
	}
	if err := compareOp(opEncryptedPoint, 1, func(k *fixture, ctx context.Context) error { return k.read(ctx, k.readRandomContact) }); err != nil {
		return err
	}
	files := map[*fixture]string{}
	for encrypted, k := range eb.fixtures {
		files[k] = filepath.Join(fscrypt.DataPath(eb.nodes[encrypted].settings.Dir), "large")
		if err := os.WriteFile(files[k], make([]byte, 32<<20), 0o600); err != nil {
			return err
		}
	}
	return compareOp(opEncryptedFile, 1, func(k *fixture, _ context.Context) error { return readCold(files[k]) })
}

// readCold evicts a file from the page cache and reads all of it. The loop device's backing file stays
// cached, so this measures only the file system and decryption.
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
