package recovery

import (
	"fmt"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// CodeNewerData means that a master has newer data than the backup that would replace it.
const CodeNewerData crm.Code = "newer_data"

// CheckNoNewerData returns an error with code newer_data if the master in s.Dir has everything in the
// backup at backupPath and also later revisions. In that case, either a restore would discard data that
// [Promote] can keep, or the cluster has already been restored from this backup. Unreadable files do not
// cause an error.
func CheckNoNewerData(s config.Settings, backupPath string) error {
	path := s.Path("master.db")
	if datadir.Missing(path) || datadir.PathExists(s.Path("quarantined")) || datadir.PathExists(s.Path(datadir.CommittedDir)) {
		return nil
	}
	b, err := master.ReadBackup(backupPath)
	if err != nil {
		return nil
	}
	db, err := store.Open(path, store.Options{ReadOnly: true})
	if err != nil {
		return nil
	}
	defer db.Close() // read-only, so a close error loses nothing
	var lineage crm.Lineage
	var rev crm.Rev
	var coverage syncserver.BackupCoverage
	err = db.View(func(tx *store.Tx) (err error) {
		if rev, err = tx.Rev(); err != nil {
			return err
		}
		if lineage, err = tx.Lineage(); err != nil {
			return err
		}
		coverage, err = syncserver.ReadBackupCoverage(tx)
		return err
	})
	if err != nil || rev <= b.Rev || lineage.LastCommonRev(crm.Lineage{Timeline: b.Timeline}) < b.Rev {
		return nil
	}
	advice := "if no other master is left, run `tradepost operator raft recover` to keep them"
	switch {
	case lineage.Timeline != b.Timeline:
		advice = "it was already restored from this backup; start it with `tradepost serve`"
	case coverage.Rev > b.Rev:
		advice += fmt.Sprintf("; if they are unusable, restore the backup of %s, which ends at rev %d, "+
			"as replicas may have discarded the edits that older backups lack",
			time.UnixMilli(coverage.TakenMillis).UTC().Format("2006-01-02 15:04:05 UTC"), coverage.Rev)
	}
	return &crm.Error{Code: CodeNewerData, Op: "restore", Item: path,
		Message: fmt.Sprintf("this master has records up to rev %d, but the backup ends at rev %d: %s", rev, b.Rev, advice)}
}
