package backup

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"filippo.io/age"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/backupset"
	"github.com/tradepost-crm/tradepost/internal/concurrency"
)

const (
	// keysFile holds the keys in an archive. It is encrypted once more, so that they never reach a disk in plaintext.
	keysFile = "keys.age"
	// keysPollInterval is the interval between checks for changed keys, which need no I/O.
	keysPollInterval = time.Second
	keysRetryDelay   = 3 * time.Second
	keysOverdueAfter = 15 * time.Second // for an attempt that has not failed yet
	maxKeysSize      = 1 << 30          // bytes
	keysFlushTimeout = 10 * time.Second
	maxKeysPause     = time.Minute
)

// A KeySource supplies what a restore needs in its newest version, however old the restored records are. Each backup
// has it in its archive and in a separate object, which is replaced when the keys change before the next backup.
type KeySource interface {
	RecoveryKey() string     // the public key; "" if the cluster has none
	Version() uint64         // changes with the other results; 0 if the master has no keys
	Encode() ([]byte, error) // opaque to this package
}

// recipients returns the public keys for a new backup.
func (s *Scheduler) recipients() []string {
	if key := s.cfg.Keys.RecoveryKey(); key != "" {
		return append([]string{key}, s.cfg.Settings.Recipients...)
	}
	return s.cfg.Settings.Recipients
}

func (s *Scheduler) encryptKeys(publicKeys []string) ([]byte, error) {
	recipients, err := parseRecipients(publicKeys)
	if err != nil {
		return nil, err
	}
	plaintext, err := s.cfg.Keys.Encode()
	if err != nil {
		return nil, err
	}
	var out bytes.Buffer
	w, err := age.Encrypt(&out, recipients...)
	if err == nil {
		_, err = w.Write(plaintext)
		err = errors.Join(err, w.Close())
	}
	return out.Bytes(), err
}

// LacksKeys reports whether the keys have changed since this master last stored them.
func (s *Scheduler) LacksKeys() bool {
	version := s.cfg.Keys.Version()
	return version != 0 && version != s.storedKeys.Load()
}

// KeysOverdue reports whether changed keys cannot be stored, because the target fails or does not respond.
func (s *Scheduler) KeysOverdue() bool { return s.keysOverdue.Load() && s.LacksKeys() }

// pauseAfter returns how long to wait after an upload of the keys, given its duration. Each upload has all revocations,
// and a campaign causes thousands, so uploads get about a tenth of the time.
func pauseAfter(took time.Duration) time.Duration {
	return min(max(10*took, keysPollInterval), maxKeysPause)
}

// FlushKeys stores changed keys at a shutdown, after [Scheduler.Run] has returned. It gives up after 10 seconds. It
// does nothing if the master was not ready, because its state may be older than that in the target.
func (s *Scheduler) FlushKeys(ctx context.Context) error {
	if !s.LacksKeys() || !s.wasReady.Load() && s.cfg.CheckReady() != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, keysFlushTimeout)
	defer cancel()
	schedule, err := s.Schedule(ctx)
	if err != nil {
		return err
	}
	return s.storeKeys(ctx, schedule.Last)
}

// watchKeys adds changed keys to the last backup until ctx ends, independently of the backups and their retries. It
// signals due if a backup is due after a change or an outage of the target.
func (s *Scheduler) watchKeys(ctx context.Context, due chan<- struct{}) {
	var checkedRev crm.Rev
	var checkedVersion uint64
	var failed bool
	for delay := keysPollInterval; concurrency.Sleep(ctx, delay); {
		delay = keysPollInterval
		required, version := s.cfg.RequiredRev(), s.cfg.Keys.Version()
		s.wasReady.Store(s.cfg.CheckReady() == nil)
		if !s.LacksKeys() && required == checkedRev && !failed || !s.wasReady.Load() {
			continue
		}
		slow := time.AfterFunc(keysOverdueAfter, func() { s.keysOverdue.Store(true) })
		schedule, err := s.Schedule(ctx)
		if err == nil {
			start := time.Now()
			err = s.storeKeys(ctx, schedule.Last)
			delay = pauseAfter(time.Since(start))
		}
		slow.Stop()
		needsBackup := !s.canAddKeys(schedule.Last)
		s.keysOverdue.Store(err != nil || needsBackup && schedule.Failure != nil)
		if err != nil || needsBackup {
			delay = keysRetryDelay
		}
		if err != nil {
			if !failed { // once for each outage
				s.recordAttempt(ctx, err)
			}
			failed = true
			continue
		}
		if (failed || required != checkedRev || version != checkedVersion) && !schedule.Next.After(s.cfg.Now()) {
			select {
			case due <- struct{}{}:
			default:
			}
		}
		checkedRev, checkedVersion, failed = required, version, false
	}
}

func (s *Scheduler) canAddKeys(m backupset.Manifest) bool {
	return m.Name != "" && m.Timeline == s.cfg.Timeline()
}

// storeKeys adds the current keys to a backup. If that is not of this timeline, a backup is due, which stores them.
func (s *Scheduler) storeKeys(ctx context.Context, m backupset.Manifest) error {
	s.storingKeys <- struct{}{}
	defer func() { <-s.storingKeys }()
	ctx, cancel := context.WithTimeout(ctx, pollInterval)
	defer cancel()
	version := s.cfg.Keys.Version()
	if version == 0 || !s.canAddKeys(m) {
		return nil
	}
	b, err := s.encryptKeys(s.recipients())
	if err == nil {
		err = s.target.wrapError("back up keys", s.target.objects.Put(ctx, m.Name+keysExt, bytes.NewReader(b), int64(len(b))))
	}
	if err != nil {
		s.storedKeys.Store(0)
		return err
	}
	s.keysOverdue.Store(false)
	s.storedKeys.Store(version)
	return nil
}

// CheckKey returns an error with [CodeIdentity] unless the content of a key file can decrypt the backup.
func CheckKey(m backupset.Manifest, keyFile []byte) error {
	identities, err := age.ParseIdentities(bytes.NewReader(keyFile))
	if err != nil { // not wrapped, because it may quote the key
		return &crm.Error{Code: CodeIdentity, Op: "open backup", Item: m.Name,
			Message: "this is not a recovery key, or it has a typing error; the key is one line that starts with AGE-SECRET-KEY-1"}
	}
	for _, identity := range identities {
		if key, ok := identity.(*age.X25519Identity); ok && slices.Contains(m.Recipients, key.Recipient().String()) {
			return nil
		}
	}
	return wrongKeyError(m)
}

// Keys calls use with each version of the keys from the time of a backup on: first with that in its archive, which
// [Target.Fetch] has unpacked into dir, and then with the others, newest first.
// It returns the names of later versions that keyFile cannot decrypt.
func (t *Target) Keys(ctx context.Context, m backupset.Manifest, keyFile []byte, dir string, use func([]byte) error) (unreadable []string, err error) {
	identities, err := age.ParseIdentities(bytes.NewReader(keyFile))
	if err != nil {
		return nil, wrongKeyError(m)
	}
	decrypt := func(b []byte) error {
		r, err := age.Decrypt(bytes.NewReader(b), identities...)
		if err == nil {
			b, err = io.ReadAll(r)
		}
		if err != nil {
			return err
		}
		return use(b)
	}
	b, err := os.ReadFile(filepath.Join(dir, keysFile))
	if err == nil {
		err = decrypt(b)
	}
	if err != nil {
		return nil, corruptError(m, err)
	}
	inv, err := t.Inventory(ctx)
	for _, later := range inv.since(m) {
		switch b, err := t.readAtMost(ctx, later.Name+keysExt, maxKeysSize); {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil:
			return nil, t.wrapError("read backup", err)
		case decrypt(b) != nil:
			unreadable = append(unreadable, later.Name+keysExt)
		}
	}
	return unreadable, err
}

// since returns m and its cluster's later backups. It leaves out other timelines if one ran at the same time as
// another: that is a copy of the cluster, whose erasures do not apply to the original.
func (inv Inventory) since(m backupset.Manifest) []backupset.Manifest {
	list := slices.DeleteFunc(slices.Clone(inv.Backups), func(other backupset.Manifest) bool {
		return other.Cluster != m.Cluster || other.CreatedAt.Before(m.CreatedAt)
	})
	if len(list) > 0 && len(withoutCompetingTimelines(list, list[0].Timeline)) < len(list) {
		return withoutCompetingTimelines(list, m.Timeline)
	}
	return list
}
