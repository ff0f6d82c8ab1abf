package recovery

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app/privacy"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt/keyring"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/store"
)

// CodeBackupKeysMissing means that the field encryption keys for a backup are not available.
const CodeBackupKeysMissing crm.Code = "backup_keys_missing"

// SavedKeys is the JSON format of the keys in a backup.
type SavedKeys struct {
	Keyring     json.RawMessage `json:"keyring"`
	Erased      []string        `json:"erased"`      // the lines of datadir.ErasedFile
	Revocations []string        `json:"revocations"` // all statements, oldest first

	Searches []privacy.OpenSearch `json:"searches"`
}

// ImportKeys adds keys from a backup to the master in dir, which must be stopped. It omits the keys of records that the
// master's database lists as erased.
func ImportKeys(dir string, saved *fieldcrypt.Ring) error {
	const op = "restore keys"
	id, err := datadir.ReadIdentity(dir)
	if err != nil {
		return err
	}
	if id.Role != auth.RoleMaster {
		return datadir.Errorf(op, dir, "a replica gets its keys from the masters; restore them on a master")
	}
	release, err := datadir.Lock(op, dir)
	if err != nil {
		return err
	}
	defer release()
	return importKeys(dir, filepath.Join(dir, "master.db"), saved)
}

func importKeys(dir, database string, saved *fieldcrypt.Ring) error {
	var erased []crm.RecordRef
	if !datadir.Missing(database) {
		db, err := store.Open(database, store.Options{ReadOnly: true})
		if err != nil {
			return err
		}
		err = db.View(func(tx *store.Tx) error {
			for rec, err := range tx.Scan(crm.EntityErasure) {
				if err != nil {
					return err
				}
				erased = append(erased, tx.Schema().KeysToDestroy(rec)...)
			}
			return nil
		})
		if err := errors.Join(err, db.Close()); err != nil {
			return err
		}
	}
	k, err := datadir.OpenKeyring(dir, datadir.KeyringFile, time.Now)
	if err != nil {
		return err
	}
	err = k.Update(func(r *fieldcrypt.Ring) (*fieldcrypt.Ring, error) { return r.Import(saved).Puncture(erased...), nil })
	return errors.Join(err, datadir.ChownExisting(dir, datadir.KeyringFile, keyring.KeyFile))
}

// CheckKeys returns an error with code backup_keys_missing unless the keyring in s.Dir and saved, which
// may be nil, together have the key of every encrypted value in the backup at backupPath. A backup without
// encrypted values needs keys too, because replicas may hold newer values and encrypted disks.
//
// It also returns the errors of [datadir.ReadKeyring]. It leaves a wrong directory or backup for [Restore]
// to report.
func CheckKeys(ctx context.Context, s config.Settings, backupPath string, saved *fieldcrypt.Ring) error {
	id, idErr := datadir.ReadIdentity(s.Dir)
	b, backupErr := master.ReadBackup(backupPath)
	if idErr != nil || backupErr != nil || id.Role != auth.RoleMaster || id.Cluster != b.Cluster {
		return nil
	}
	ring, err := datadir.ReadKeyring(s.Dir)
	if err != nil {
		return err
	}
	ring = ring.Import(saved)
	report, err := VerifyEncryptedFile(ctx, backupPath, ring)
	switch {
	case err != nil:
		_, corrupt := master.VerifyBackup(ctx, backupPath)
		return cmp.Or(corrupt, err)
	case len(report.Missing) > 0:
		return missingKeysError("restore", report)
	case ring.Empty():
		return &crm.Error{Code: CodeBackupKeysMissing, Op: "restore",
			Message: "this master has no field encryption keys, and the snapshot does not contain them; " +
				"branches may need them for newer values and encrypted disks; " + passKeysAdvice}
	}
	return nil
}

const passKeysAdvice = "restore a backup that has the keys, or copy the files keyring and seal.key from a master into the directory"

func missingKeysError(op string, report fieldcrypt.Report) error {
	return &crm.Error{Code: CodeBackupKeysMissing, Op: op,
		Message: fmt.Sprintf("the backup cannot be decrypted without %s; %s",
			strings.Join(report.MissingKeys(), " and "), passKeysAdvice)}
}

// VerifyEncryptedFile runs [privacy.VerifyEncrypted] on a snapshot or on the database of a stopped master.
func VerifyEncryptedFile(ctx context.Context, path string, ring *fieldcrypt.Ring) (fieldcrypt.Report, error) {
	db, err := store.Open(path, store.Options{ReadOnly: true})
	if err != nil {
		return fieldcrypt.Report{}, err
	}
	defer db.Close() // read-only, so a close error loses nothing
	return privacy.VerifyEncrypted(ctx, func(_ context.Context, _ crm.Consistency, fn func(*store.Reader) error) (crm.Freshness, error) {
		return crm.Freshness{}, db.View(func(tx *store.Tx) error {
			r, err := store.NewReader(tx, nil)
			if err != nil {
				return err
			}
			return fn(r)
		})
	}, ring)
}
