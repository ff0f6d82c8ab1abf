package server

import (
	"errors"
	"path/filepath"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt/keyring"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/store"
)

// ImportKeys imports keys from [keyring.ReadEscrow] into the master in dir, which must be stopped. It omits
// the keys of records that the master's database lists as erased.
func ImportKeys(dir string, exported *fieldcrypt.Ring) error {
	const op = "import keys"
	id, err := datadir.ReadIdentity(dir)
	if err != nil {
		return err
	}
	if id.Role != auth.RoleMaster {
		return datadir.Errorf(op, dir, "a replica gets its keys from the masters; import them on a master")
	}
	release, err := datadir.Lock(op, dir)
	if err != nil {
		return err
	}
	defer release()
	var erased []crm.RecordRef
	if path := filepath.Join(dir, "master.db"); !datadir.Missing(path) {
		db, err := store.Open(path, store.Options{ReadOnly: true})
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
	k, err := openMasterKeys(dir, datadir.KeyringFile, time.Now)
	if err != nil {
		return err
	}
	err = k.Update(func(r *fieldcrypt.Ring) (*fieldcrypt.Ring, error) { return r.Import(exported).Puncture(erased...), nil })
	return errors.Join(err, datadir.ChownExisting(dir, datadir.KeyringFile, keyring.KeyFile))
}
