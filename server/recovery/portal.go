package recovery

import (
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/store"
)

// portalFile is the file in a backup that has an [auth.CustomerKey] for each contact ID.
const portalFile = "portal.json"

// SavePortalPasswords adds the password hashes of a master's portal customers to the backup in dir. It leaves out sign-in
// links, which a restore would make usable a second time.
func SavePortalPasswords(s config.Settings, dir string, log *slog.Logger) error {
	keys, saved := datadir.CustomerKeys(s), map[string]auth.CustomerKey{}
	ids, err := keys.Customers()
	if err != nil || len(ids) == 0 {
		return err
	}
	for _, id := range ids {
		if key, err := keys.Get(id); err != nil { // one damaged file must not prevent all backups
			log.Warn("the backup lacks a portal password; delete its file and invite the customer again", "error", err)
		} else if key.Password != "" {
			key.SignInLinks = nil
			saved[id] = key
		}
	}
	data, err := json.Marshal(saved)
	if err != nil {
		return err
	}
	return datadir.WrapDiskFull("back up", dir, os.WriteFile(filepath.Join(dir, portalFile), data, 0o600))
}

// restorePortalPasswords skips the customers for whom the node has a key, which is newer, and those who have been erased
// or have lost their access in the staged database.
func (u *UnpackedBackup) restorePortalPasswords(s config.Settings) error {
	var saved map[string]auth.CustomerKey
	data, err := os.ReadFile(filepath.Join(u.Dir, portalFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	if err := json.Unmarshal(data, &saved); err != nil {
		return err
	}
	db, err := store.Open(s.Path(datadir.StagingDir, "master.db"), store.Options{ReadOnly: true})
	if err != nil {
		return err
	}
	keys := datadir.CustomerKeys(s)
	err = db.View(func(tx *store.Tx) error {
		for text, key := range saved {
			id, _ := crm.ParseRecordID(text) // no contact has the zero ID
			contact, err := tx.Record(catalog.Contact, id)
			if contact != nil && !contact.Deleted && !contact.Erased() && tx.Schema().Row(contact).Value(field.Portal).Bool() {
				err = keys.Add(id.String(), key)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
	return errors.Join(err, db.Close(), datadir.ChownExisting(s.Dir, datadir.PortalDir))
}
