package backup

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"filippo.io/age"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/backupset"
	"github.com/tradepost-crm/tradepost/internal/dirowner"
	"github.com/tradepost-crm/tradepost/internal/s3"
)

// objects is an object store with atomic writes and one level of directories. For a missing object, either Get or its
// reader returns fs.ErrNotExist, and Remove succeeds.
type objects interface {
	Put(ctx context.Context, name string, r io.Reader, size int64) error
	Get(ctx context.Context, name string) (io.ReadCloser, error)
	List(ctx context.Context, dir string) ([]string, error) // dir is "" or ends with a slash
	Remove(ctx context.Context, name string) error
}

// A Target is a directory or bucket that holds backups. Several goroutines, masters and clusters can use
// it concurrently. Errors have code [CodeTarget] unless documented otherwise.
type Target struct {
	name    string
	objects objects
}

// Open returns the configured target without accessing it. The target connects to a private address only
// if a prefix in allowed contains it. Errors have code invalid.
func Open(s Settings, allowed []netip.Prefix) (*Target, error) {
	return OpenAs(dirowner.Unchanged, s, allowed)
}

// OpenAs is [Open] with the rights with which the directory, or the credentials file of a bucket, is used.
func OpenAs(rights dirowner.Rights, s Settings, allowed []netip.Prefix) (*Target, error) {
	t, err := openTarget(rights, s, allowed)
	if err != nil {
		return nil, &crm.Error{Code: crm.CodeInvalid, Op: "open backup target", Message: err.Error()}
	}
	return t, nil
}

func openTarget(rights dirowner.Rights, s Settings, allowed []netip.Prefix) (*Target, error) {
	switch {
	case filepath.IsAbs(s.Target):
		return &Target{filepath.Clean(s.Target), directory{path: s.Target, rights: rights}}, nil
	case !strings.HasPrefix(s.Target, "s3:"):
		return nil, errors.New("must be an absolute path or s3://bucket/prefix")
	}
	bucket, err := s3.OpenAs(rights, s.Target, s.CredentialsFile, allowed)
	return &Target{bucket.String(), bucket}, err
}

// read copies an object to w. It returns the errors of the object store unchanged.
func (t *Target) read(ctx context.Context, object string, w io.Writer) error {
	r, err := t.objects.Get(ctx, object)
	if err != nil {
		return err
	}
	defer r.Close()
	_, err = io.Copy(w, r)
	return err
}

func wrongKeyError(m backupset.Manifest) error {
	return &crm.Error{Code: CodeIdentity, Op: "open backup", Item: m.Name,
		Message: "the key cannot decrypt this backup, and nothing was changed; " +
			"use the recovery key that was current when the backup was made, whose public key is " + strings.Join(m.Recipients, " or ")}
}

func (t *Target) wrapError(op string, err error) error {
	if err == nil {
		return nil
	}
	message := strings.TrimSuffix(err.Error(), ".") +
		"; check that the target exists, has free space and is accessible to this user"
	return &crm.Error{Code: CodeTarget, Op: op, Item: t.name, Message: message}
}

func corruptError(m backupset.Manifest, reason any) error {
	return &crm.Error{Code: crm.CodeCorrupt, Op: "read backup", Item: m.Name, Message: fmt.Sprintf("%v; use another copy or an earlier backup", reason)}
}

// Inventory reads every manifest. Unrelated objects are ignored.
func (t *Target) Inventory(ctx context.Context) (Inventory, error) {
	inv := Inventory{Drills: map[string]backupset.Drill{}, otherFormat: map[string]int{}}
	objectNames, err := t.objects.List(ctx, "")
	if err != nil {
		return inv, t.wrapError("list backups", err)
	}
	for _, object := range objectNames {
		if err := t.addObject(ctx, &inv, object, objectNames); err != nil && !errors.Is(err, fs.ErrNotExist) { // another master may have pruned it
			return inv, t.wrapError("list backups", err)
		}
	}
	slices.SortFunc(inv.Backups, func(a, b backupset.Manifest) int {
		return cmp.Or(b.CreatedAt.Compare(a.CreatedAt), cmp.Compare(b.Name, a.Name))
	})
	return inv, nil
}

// addObject adds object to the inventory. objectNames lists every object in the target.
func (t *Target) addObject(ctx context.Context, inv *Inventory, object string, objectNames []string) error {
	for _, ext := range []string{archiveExt, indexExt, keysExt} {
		if name, _, ok := strings.Cut(object, ext); ok && !slices.Contains(objectNames, name+manifestExt) {
			inv.orphans = append(inv.orphans, object)
		}
	}
	if cluster, ok := strings.CutSuffix(object, drillExt); ok {
		var d backupset.Drill
		valid, err := t.getJSON(ctx, object, &d)
		if valid {
			inv.Drills[cluster] = d
		}
		return err
	}
	name, ok := strings.CutSuffix(object, manifestExt)
	if !ok {
		return nil
	}
	var m backupset.Manifest
	valid, err := t.getJSON(ctx, object, &m)
	switch {
	case valid && m.Format == formatVersion && m.Name == name && slices.Contains(objectNames, name+archiveExt):
		inv.Backups = append(inv.Backups, m)
	case err == nil:
		inv.Unreadable = append(inv.Unreadable, name)
		if valid && m.Format > 0 && m.Format != formatVersion {
			inv.otherFormat[name] = m.Format
		}
	}
	return err
}

// maxJSONSize limits the size of a manifest or drill record, in bytes.
const maxJSONSize = 64 << 10

func (t *Target) readAtMost(ctx context.Context, object string, limit int64) ([]byte, error) {
	r, err := t.objects.Get(ctx, object)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return io.ReadAll(io.LimitReader(r, limit))
}

func (t *Target) getJSON(ctx context.Context, object string, dst any) (valid bool, err error) {
	b, err := t.readAtMost(ctx, object, maxJSONSize)
	return err == nil && json.Unmarshal(b, dst) == nil, err
}

func (t *Target) putJSON(ctx context.Context, object string, v any) error {
	b, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return err
	}
	return t.objects.Put(ctx, object, bytes.NewReader(b), int64(len(b)))
}

// save backs up the files in dir and completes the manifest. It first builds the archive next to dir, so
// that the upload size is known, and reads the upload back before writing the manifest.
func (t *Target) save(ctx context.Context, m backupset.Manifest, dir string, recipients []age.Recipient) (backupset.Manifest, error) {
	f, err := os.CreateTemp(filepath.Dir(dir), "archive-")
	if err != nil {
		return m, err
	}
	defer os.Remove(f.Name())
	defer f.Close()
	sum := sha256.New()
	if err := pack(io.MultiWriter(f, sum), dir, recipients); err != nil {
		return m, fmt.Errorf("pack backup: %w", err)
	}
	if m.Size, err = f.Seek(0, io.SeekCurrent); err != nil {
		return m, err
	}
	m.Format, m.SHA256 = formatVersion, hex.EncodeToString(sum.Sum(nil))
	if err := t.objects.Put(ctx, m.Name+archiveExt, io.NewSectionReader(f, 0, m.Size), m.Size); err != nil {
		return m, t.wrapError("write backup", err)
	}
	if err := t.download(ctx, m, io.Discard); err != nil {
		return m, err
	}
	return m, t.wrapError("write backup", t.putJSON(ctx, m.Name+manifestExt, m))
}

// Verify checks a backup's archive and files against its manifest, which needs no key. A mismatch has code corrupt.
func (t *Target) Verify(ctx context.Context, m backupset.Manifest) error {
	if err := t.download(ctx, m, io.Discard); err != nil {
		return err
	}
	return verifyFiles(ctx, t, m)
}

func (t *Target) download(ctx context.Context, m backupset.Manifest, w io.Writer) error {
	r, err := t.objects.Get(ctx, m.Name+archiveExt)
	if err != nil {
		return t.wrapError("read backup", err)
	}
	defer r.Close()
	sum := sha256.New()
	if _, err := io.Copy(io.MultiWriter(w, sum), io.LimitReader(r, m.Size+1)); err != nil {
		return t.wrapError("read backup", err)
	}
	if hex.EncodeToString(sum.Sum(nil)) != m.SHA256 {
		return corruptError(m, "the archive's SHA-256 does not match its manifest")
	}
	return nil
}

// Fetch verifies a backup's archive and unpacks it into dir, which must be empty. identityFile is the content of a
// file with private keys. Fetch returns errors from Verify, [CodeIdentity] errors, and file
// system errors for dir.
func (t *Target) Fetch(ctx context.Context, m backupset.Manifest, identityFile []byte, dir string) error {
	identityList, err := age.ParseIdentities(bytes.NewReader(identityFile))
	if err != nil {
		return wrongKeyError(m)
	}
	f, err := os.CreateTemp(dir, "archive-")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	defer f.Close()
	if err := t.download(ctx, m, f); err != nil {
		return err
	}
	switch err := unpack(io.NewSectionReader(f, 0, m.Size), dir, identityList); {
	case errors.As(err, new(*age.NoIdentityMatchError)):
		return wrongKeyError(m)
	case err == nil || errors.As(err, new(*fs.PathError)):
		return err
	default:
		return corruptError(m, err)
	}
}

// RecordDrill records in the target that a backup passed a restore drill. Masters read this for their
// metrics.
func (t *Target) RecordDrill(ctx context.Context, m backupset.Manifest, passedAt time.Time) error {
	return t.wrapError("record drill", t.putJSON(ctx, filepath.Base(m.Cluster)+drillExt, backupset.Drill{Backup: m.Name, At: passedAt.UTC()}))
}

// prune removes a cluster's expired backups and returns their names. It also removes leftovers from
// interrupted uploads that are too old to still be in progress, and the files that no backup needs.
func (t *Target) prune(ctx context.Context, cluster string, lineage crm.Lineage, s Settings, now time.Time) (removed []string, err error) {
	inv, err := t.Inventory(ctx)
	if err != nil {
		return nil, err
	}
	var toRemove []string
	list := inv.forCluster(cluster, lineage.Timeline, now)
	for _, m := range withoutRestoreSources(expiredBackups(s.Keep, s.Every, list), list, s, lineage) {
		toRemove, removed = append(toRemove, m.Name+manifestExt, m.Name+archiveExt, m.Name+indexExt, m.Name+keysExt), append(removed, m.Name)
	}
	for _, object := range inv.orphans {
		rest, sameCluster := strings.CutPrefix(object, cluster+"_")
		timestamp, _, _ := strings.Cut(rest, "_")
		if startedAt, err := time.Parse(nameTimeLayout, timestamp); sameCluster && err == nil && now.Sub(startedAt) > 2*backupTimeout {
			toRemove = append(toRemove, object)
		}
	}
	for _, object := range toRemove {
		if err := t.objects.Remove(ctx, object); err != nil {
			return nil, t.wrapError("remove expired backups", err)
		}
	}
	return removed, pruneFiles(ctx, t, cluster)
}
