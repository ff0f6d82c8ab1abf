package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/tradepost-crm/tradepost/fleet/upgrade"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

// HoldUpgrade sets whether the master in dir requires upgrades to be finalized manually. The master may be
// running, even with an older binary. The error has code invalid if dir does not belong to a master.
func HoldUpgrade(dir string, hold bool) error {
	id, err := ReadIdentity(dir)
	if err != nil {
		return err
	}
	if id.Role != auth.RoleMaster {
		return Errorf("hold upgrade", dir, "the directory belongs to a replica; only masters finalize upgrades")
	}
	path := filepath.Join(dir, upgrade.HoldFile)
	if hold {
		return errors.Join(atomicfile.Write(path, nil, 0o644), ChownExisting(dir, upgrade.HoldFile))
	}
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return atomicfile.SyncDir(dir)
}
