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
	"github.com/tradepost-crm/tradepost/crm/fleet/backupset"
)

// objects is a flat store in which an object appears whole or not at all. Getting or reading one that
// is not there is fs.ErrNotExist, and removing it is no error.
type objects interface {
	put(ctx context.Context, name string, r io.Reader, size int64) error
	get(ctx context.Context, name string) (io.ReadCloser, error)
	list(ctx context.Context) ([]string, error)
	remove(ctx context.Context, name string) error
}

// A Target is a directory or bucket that holds backups. Several goroutines, masters and clusters may
// use one at once. Where a method does not say otherwise its errors are of [CodeTarget].
type Target struct {
	name    string
	objects objects
}

// Open returns the target of the settings, without touching it. Of private networks it calls only the
// allowed ones. The error is of code invalid.
func Open(s Settings, allowed []netip.Prefix) (*Target, error) {
	at, err := parseLocation(s.Target)
	t := &Target{at.name, directory(at.name)}
	if err == nil && at.endpoint != nil {
		t.objects, err = openBucket(at, s.CredentialsFile, allowed)
	}
	if err != nil {
		return nil, &crm.Error{Code: crm.CodeInvalid, Op: "open backup target", Message: err.Error()}
	}
	return t, nil
}

func (t *Target) failed(op string, err error) error {
	if err == nil {
		return nil
	}
	return &crm.Error{Code: CodeTarget, Op: op, Item: t.name, Message: strings.TrimSuffix(err.Error(), ".") + "; check that the target exists, has room, and lets this user in"}
}

func damaged(m backupset.Manifest, why any) error {
	return &crm.Error{Code: crm.CodeCorrupt, Op: "read backup", Item: m.Name, Message: fmt.Sprintf("%v; take another copy, or an earlier backup", why)}
}

// Inventory reads every manifest. Objects that are not ours are passed over.
func (t *Target) Inventory(ctx context.Context) (Inventory, error) {
	inv := Inventory{Drills: map[string]backupset.Drill{}}
	all, err := t.objects.list(ctx)
	if err != nil {
		return inv, t.failed("list backups", err)
	}
	for _, object := range all {
		if err := t.enter(ctx, &inv, object, all); err != nil && !errors.Is(err, fs.ErrNotExist) { // another master prunes
			return inv, t.failed("list backups", err)
		}
	}
	slices.SortFunc(inv.Backups, func(a, b backupset.Manifest) int {
		return cmp.Or(b.Taken.Compare(a.Taken), cmp.Compare(b.Name, a.Name))
	})
	return inv, nil
}

// enter adds one of all objects to the inventory.
func (t *Target) enter(ctx context.Context, inv *Inventory, object string, all []string) error {
	if name, _, ok := strings.Cut(object, archiveExt); ok && !slices.Contains(all, name+manifestExt) {
		inv.orphans = append(inv.orphans, object)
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
	case valid && m.Format == format && m.Name == name && slices.Contains(all, name+archiveExt):
		inv.Backups = append(inv.Backups, m)
	case err == nil:
		inv.Unreadable = append(inv.Unreadable, name)
	}
	return err
}

// maxJSON bounds a manifest, in bytes.
const maxJSON = 64 << 10

func (t *Target) getJSON(ctx context.Context, object string, into any) (valid bool, err error) {
	r, err := t.objects.get(ctx, object)
	if err != nil {
		return false, err
	}
	defer r.Close()
	b, err := io.ReadAll(io.LimitReader(r, maxJSON))
	return err == nil && json.Unmarshal(b, into) == nil, err
}

func (t *Target) putJSON(ctx context.Context, object string, v any) error {
	b, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return err
	}
	return t.objects.put(ctx, object, bytes.NewReader(b), int64(len(b)))
}

// save makes a backup of the files in dir and completes its manifest. The archive is made beside dir
// first, so that an upload knows its size, and read back before the manifest says that it is there.
func (t *Target) save(ctx context.Context, m backupset.Manifest, dir string, to []age.Recipient) (backupset.Manifest, error) {
	f, err := os.CreateTemp(filepath.Dir(dir), "archive-")
	if err != nil {
		return m, err
	}
	defer os.Remove(f.Name())
	defer f.Close()
	sum := sha256.New()
	if err := pack(io.MultiWriter(f, sum), dir, to); err != nil {
		return m, fmt.Errorf("pack backup: %w", err)
	}
	if m.Size, err = f.Seek(0, io.SeekCurrent); err != nil {
		return m, err
	}
	m.Format, m.SHA256 = format, hex.EncodeToString(sum.Sum(nil))
	if err := t.objects.put(ctx, m.Name+archiveExt, io.NewSectionReader(f, 0, m.Size), m.Size); err != nil {
		return m, t.failed("write backup", err)
	}
	if err := t.Verify(ctx, m); err != nil {
		return m, err
	}
	return m, t.failed("write backup", t.putJSON(ctx, m.Name+manifestExt, m))
}

// Verify reads a backup's archive and compares it with the manifest, which takes no key. The error is
// of code corrupt if they differ.
func (t *Target) Verify(ctx context.Context, m backupset.Manifest) error {
	return t.download(ctx, m, io.Discard)
}

func (t *Target) download(ctx context.Context, m backupset.Manifest, w io.Writer) error {
	r, err := t.objects.get(ctx, m.Name+archiveExt)
	if err != nil {
		return t.failed("read backup", err)
	}
	defer r.Close()
	sum := sha256.New()
	if _, err := io.Copy(io.MultiWriter(w, sum), io.LimitReader(r, m.Size+1)); err != nil {
		return t.failed("read backup", err)
	}
	if hex.EncodeToString(sum.Sum(nil)) != m.SHA256 {
		return damaged(m, "the archive does not have the SHA-256 of its manifest")
	}
	return nil
}

// Fetch verifies a backup and unpacks its files into dir, which is empty. identities is the content of
// a file of age-keygen. Errors are those of Verify, of [CodeIdentity], and of dir's file system.
func (t *Target) Fetch(ctx context.Context, m backupset.Manifest, identities []byte, dir string) error {
	wrongKey := &crm.Error{Code: CodeIdentity, Op: "open backup", Item: m.Name,
		Message: "the identity does not open it; it takes the file that age-keygen wrote for " + strings.Join(m.Recipients, " or ")}
	with, err := age.ParseIdentities(bytes.NewReader(identities))
	if err != nil {
		return wrongKey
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
	switch err := unpack(io.NewSectionReader(f, 0, m.Size), dir, with); {
	case errors.As(err, new(*age.NoIdentityMatchError)):
		return wrongKey
	case err == nil || errors.As(err, new(*fs.PathError)):
		return err
	default:
		return damaged(m, err)
	}
}

// RecordDrill notes that a backup has passed a drill. Masters read it there for their metrics.
func (t *Target) RecordDrill(ctx context.Context, m backupset.Manifest, at time.Time) error {
	return t.failed("record drill", t.putJSON(ctx, filepath.Base(m.Cluster)+drillExt, backupset.Drill{Backup: m.Name, At: at.UTC()}))
}

// prune removes a cluster's expired backups and returns their names. It also removes what uploads
// have left that were interrupted so long ago that no master can be at them still.
func (t *Target) prune(ctx context.Context, cluster string, timeline uint64, keep backupset.Retention, now time.Time) (removed []string, err error) {
	inv, err := t.Inventory(ctx)
	if err != nil {
		return nil, err
	}
	var doomed []string
	for _, m := range expired(keep, inv.of(cluster, timeline, now)) {
		doomed, removed = append(doomed, m.Name+manifestExt, m.Name+archiveExt), append(removed, m.Name)
	}
	for _, object := range inv.orphans {
		rest, ours := strings.CutPrefix(object, cluster+"_")
		stamp, _, _ := strings.Cut(rest, "_")
		if began, err := time.Parse(nameTime, stamp); ours && err == nil && now.Sub(began) > 2*runTimeout {
			doomed = append(doomed, object)
		}
	}
	for _, object := range doomed {
		if err := t.objects.remove(ctx, object); err != nil {
			return nil, t.failed("remove expired backups", err)
		}
	}
	return removed, nil
}
