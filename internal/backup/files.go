package backup

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"filippo.io/age"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/backupset"
	"github.com/tradepost-crm/tradepost/internal/blob"
)

// recheckPeriods is the number of consecutive scheduled backups that together read all stored files back. Without
// that, every later backup would rely on an object that has become corrupt.
const recheckPeriods = 28

// An OpenFunc opens the content of a file. The error wraps [fs.ErrNotExist] if the content is not available.
type OpenFunc func(context.Context, blob.ID) (io.ReadCloser, error)

// A filePool is the file content that the backups of one cluster share. An object is named KEY.SUM.age: KEY is from
// fileKey, and SUM is the SHA-256 of the object. Encryption is randomized, so masters that store a file at the same time
// write separate objects. Each backup has an index, which lists its keys.
type filePool struct {
	target *Target
	dir    string
	byKey  map[string][]string // sorted object names, including those of interrupted writes
}

// fileKey returns a name that reveals nothing about the content. It depends on the recipients, so that new recipients
// get new objects.
func fileKey(id blob.ID, recipients []string) string {
	return hexSum([]byte(id.String() + " " + strings.Join(slices.Sorted(slices.Values(recipients)), " ")))
}

func hexSum(b []byte) string { return fmt.Sprintf("%x", sha256.Sum256(b)) }

func listFiles(ctx context.Context, t *Target, cluster string) (filePool, error) {
	p := filePool{t, filepath.Base(cluster) + filesDirExt, map[string][]string{}}
	names, err := t.objects.List(ctx, p.dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return p, t.wrapError("list files", err)
	}
	for _, name := range slices.Sorted(slices.Values(names)) {
		if key, _, _ := strings.Cut(name, "."); len(key) == 2*sha256.Size {
			p.byKey[key] = append(p.byKey[key], name)
		}
	}
	return p, nil
}

// copies returns the complete objects of a key. Readers use the first.
func (p filePool) copies(key string) []string {
	return slices.DeleteFunc(slices.Clone(p.byKey[key]), func(name string) bool { return !strings.HasSuffix(name, fileExt) })
}

// verify compares an object with the checksum in its name. The error has code corrupt if it differs or is gone.
func (p filePool) verify(ctx context.Context, name string) error {
	sum := sha256.New()
	if err := p.target.read(ctx, p.dir+name, sum); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return p.target.wrapError("read backup", err)
	}
	if !strings.HasSuffix(name, fmt.Sprintf(".%x%s", sum.Sum(nil), fileExt)) {
		return &crm.Error{Code: crm.CodeCorrupt, Op: "read backup", Item: p.dir + name,
			Message: "the object does not match its checksum; delete it, and the next backup stores the file again"}
	}
	return nil
}

func (p filePool) remove(ctx context.Context, names ...string) error {
	for _, name := range names {
		if err := p.target.objects.Remove(ctx, p.dir+name); err != nil {
			return p.target.wrapError("remove file", err)
		}
	}
	return nil
}

// keepIntact keeps the first intact one of the copies, and removes the others. It reports whether there was one.
func (p filePool) keepIntact(ctx context.Context, copies ...string) (found bool, err error) {
	for i, name := range copies {
		err := p.verify(ctx, name)
		if err == nil {
			return true, p.remove(ctx, copies[i+1:]...)
		}
		if crm.CodeOf(err) == crm.CodeCorrupt {
			err = p.remove(ctx, name)
		}
		if err != nil {
			return false, err
		}
	}
	return false, nil
}

// A fileWriter stores the files of one backup.
type fileWriter struct {
	open       OpenFunc
	recipients []age.Recipient
	workDir    string
	period     int64 // counts the scheduled backups; selects the stored files to read back
}

// save stores the files that the target lacks, writes the index, and completes the manifest.
func (w fileWriter) save(ctx context.Context, t *Target, m *backupset.Manifest, files []blob.ID) error {
	if len(files) == 0 {
		return nil
	}
	var wanted, stored []string
	for _, id := range files {
		wanted = append(wanted, fileKey(id, m.Recipients))
	}
	// A preliminary index keeps other masters from pruning the files, also if this attempt is interrupted.
	if err := putIndex(ctx, t, m, wanted); err != nil {
		return err
	}
	pool, err := listFiles(ctx, t, m.Cluster)
	if err != nil {
		return err
	}
	for i, id := range files {
		switch found, err := w.ensure(ctx, pool, wanted[i], id); {
		case err != nil:
			return err
		case found:
			stored, m.FileBytes = append(stored, wanted[i]), m.FileBytes+id.Size
		}
	}
	m.Files, m.MissingFiles = len(stored), len(wanted)-len(stored)
	return putIndex(ctx, t, m, stored)
}

// ensure stores a file unless the pool has it. It returns false if the content is not available.
func (w fileWriter) ensure(ctx context.Context, pool filePool, key string, id blob.ID) (found bool, err error) {
	copies := pool.copies(key)
	if recheck := (int64(crc32.ChecksumIEEE([]byte(key)))+w.period)%recheckPeriods == 0; len(copies) == 1 && !recheck {
		return true, nil
	}
	if found, err := pool.keepIntact(ctx, copies...); found || err != nil {
		return found, err
	}
	content, err := w.open(ctx, id)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	defer content.Close()
	return true, w.upload(ctx, pool, key, blob.Verified(id, content))
}

// upload encrypts content to a temporary file, because the object's name depends on the result, and reads the object back.
func (w fileWriter) upload(ctx context.Context, pool filePool, key string, content io.Reader) error {
	f, err := os.CreateTemp(w.workDir, "file-")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	defer f.Close()
	sum := sha256.New()
	encrypted, err := age.Encrypt(io.MultiWriter(f, sum), w.recipients...)
	if err != nil {
		return err
	}
	_, err = io.Copy(encrypted, content)
	if err := errors.Join(err, encrypted.Close()); err != nil {
		return blob.WriteError(err)
	}
	size, err := f.Seek(0, io.SeekCurrent)
	if err != nil {
		return err
	}
	name := fmt.Sprintf("%s.%x%s", key, sum.Sum(nil), fileExt)
	if err := pool.target.objects.Put(ctx, pool.dir+name, io.NewSectionReader(f, 0, size), size); err != nil {
		return pool.target.wrapError("write backup", err)
	}
	if intact, err := pool.keepIntact(ctx, name); intact || err != nil {
		return err
	}
	return pool.target.wrapError("write backup", errors.New("a file was different when it was read back"))
}

func putIndex(ctx context.Context, t *Target, m *backupset.Manifest, keys []string) error {
	index := []byte(strings.Join(keys, "\n"))
	m.IndexSHA256 = hexSum(index)
	return t.wrapError("write backup", t.objects.Put(ctx, m.Name+indexExt, bytes.NewReader(index), int64(len(index))))
}

// readIndex returns the keys of a backup's files, or none if it has no index. If m has a checksum and the index does not
// match it, the error has code corrupt.
func readIndex(ctx context.Context, t *Target, m backupset.Manifest) ([]string, error) {
	var index bytes.Buffer
	if err := t.read(ctx, m.Name+indexExt, &index); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, t.wrapError("read backup", err)
	}
	if m.IndexSHA256 != "" && hexSum(index.Bytes()) != m.IndexSHA256 {
		return nil, corruptError(m, "the index of its files does not match its manifest")
	}
	return strings.Fields(index.String()), nil
}

// verifyFiles checks the checksum of every file in a backup.
func verifyFiles(ctx context.Context, t *Target, m backupset.Manifest) error {
	keys, err := readIndex(ctx, t, m)
	if err != nil {
		return err
	}
	pool, err := listFiles(ctx, t, m.Cluster)
	if err != nil {
		return err
	}
	for _, key := range keys {
		copies := pool.copies(key)
		if len(copies) == 0 {
			return corruptError(m, "the target has lost the file "+pool.dir+key)
		}
		if err := pool.verify(ctx, copies[0]); err != nil {
			return err
		}
	}
	return nil
}

// Files returns a function that decrypts the files of a backup. It also finds content that only a later backup stored.
// identityFile and the errors are those of [Target.Fetch]. Reading a damaged file fails with code corrupt.
func (t *Target) Files(ctx context.Context, m backupset.Manifest, identityFile []byte) (OpenFunc, error) {
	identities, err := age.ParseIdentities(bytes.NewReader(identityFile))
	if err != nil {
		return nil, wrongKeyError(m)
	}
	pool, err := listFiles(ctx, t, m.Cluster)
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context, id blob.ID) (io.ReadCloser, error) {
		copies := pool.copies(fileKey(id, m.Recipients))
		if len(copies) == 0 {
			return nil, fs.ErrNotExist
		}
		object, err := t.objects.Get(ctx, pool.dir+copies[0])
		if err != nil {
			return nil, t.wrapError("read backup", err)
		}
		// Decryption fails in the same way for a damaged object and for a broken connection. The checksum tells them apart.
		explain := func(err error) error { return cmp.Or(pool.verify(ctx, copies[0]), t.wrapError("read backup", err)) }
		content, err := age.Decrypt(object, identities...)
		if err != nil {
			object.Close()
			return nil, explain(err)
		}
		return decryptedFile{content, object, explain}, nil
	}, nil
}

type decryptedFile struct {
	content io.Reader
	io.Closer
	explain func(error) error
}

func (f decryptedFile) Read(p []byte) (int, error) {
	n, err := f.content.Read(p)
	if err != nil && err != io.EOF {
		err = f.explain(err)
	}
	return n, err
}

// pruneFiles removes the files that no index lists. It lists the files before it reads the indexes, and a backup writes
// its index before its files, so the files of a backup in progress are kept. A corrupt index stops it.
func pruneFiles(ctx context.Context, t *Target, cluster string) error {
	pool, err := listFiles(ctx, t, cluster)
	if err != nil || len(pool.byKey) == 0 {
		return err
	}
	inv, err := t.Inventory(ctx)
	if err != nil {
		return err
	}
	backups := inv.Backups
	for _, name := range inv.Unreadable {
		backups = append(backups, backupset.Manifest{Name: name})
	}
	for _, object := range inv.orphans {
		if name, ok := strings.CutSuffix(object, indexExt); ok {
			backups = append(backups, backupset.Manifest{Name: name})
		}
	}
	for _, m := range backups {
		if !strings.HasPrefix(m.Name, cluster+"_") {
			continue
		}
		keys, err := readIndex(ctx, t, m)
		if err != nil {
			return err
		}
		for _, key := range keys {
			delete(pool.byKey, key)
		}
	}
	for _, names := range pool.byKey {
		if err := pool.remove(ctx, names...); err != nil {
			return err
		}
	}
	return nil
}
