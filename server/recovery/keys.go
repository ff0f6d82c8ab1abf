package recovery

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/tradepost-crm/tradepost/app/privacy"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/store"
)

// CodeBackupKeysMissing means that the field encryption keys for a backup are not available.
const CodeBackupKeysMissing crm.Code = "backup_keys_missing"

// CheckKeys returns an error with code backup_keys_missing unless the keyring in s.Dir and exported, which
// may be nil, together have the key of every encrypted value in the backup at backupPath. A backup without
// encrypted values needs keys too, because replicas may hold newer values and encrypted disks.
//
// It also returns the errors of [datadir.ReadKeyring]. It leaves a wrong directory or backup for [Restore]
// to report.
func CheckKeys(ctx context.Context, s config.Settings, backupPath string, exported *fieldcrypt.Ring) error {
	id, idErr := datadir.ReadIdentity(s.Dir)
	b, backupErr := master.ReadBackup(backupPath)
	if idErr != nil || backupErr != nil || id.Role != auth.RoleMaster || id.Cluster != b.Cluster {
		return nil
	}
	ring, err := datadir.ReadKeyring(s.Dir)
	if err != nil {
		return err
	}
	ring = ring.Import(exported)
	report, err := VerifyEncryptedFile(ctx, backupPath, ring)
	switch {
	case err != nil:
		_, corrupt := master.VerifyBackup(ctx, backupPath)
		return cmp.Or(corrupt, err)
	case len(report.Missing) > 0:
		return missingKeysError("restore", report)
	case ring.Empty():
		return &crm.Error{Code: CodeBackupKeysMissing, Op: "restore",
			Message: "this master has no field encryption keys, and backups do not contain them; " +
				"branches may need them for newer values and encrypted disks; " + passKeysAdvice}
	}
	return nil
}

const passKeysAdvice = "pass the output of `tradepost operator key export` with --keys and --keys-identity"

func missingKeysError(op string, report fieldcrypt.Report) error {
	return &crm.Error{Code: CodeBackupKeysMissing, Op: op,
		Message: fmt.Sprintf("the backup cannot be decrypted without %s; "+
			"%s, from an export that was made after the key was created",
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
