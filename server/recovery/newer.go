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

// CodeNewerHere says that a master has newer records than the backup that is to
// replace them.
const CodeNewerHere crm.Code = "newer_here"

// NoNewer returns nil if the master in s.Dir has no records that go on where the
// backup at from ends. Else they would be given up, though [Promote] keeps them, or
// they are those of a cluster that was restored from the backup already: the error
// is of code newer_here. What cannot be read is no reason.
func NoNewer(s config.Settings, from string) error {
	path := s.Path("master.db")
	if datadir.Missing(path) || datadir.PathExists(s.Path("distrusted")) || datadir.PathExists(s.Path(datadir.MadeDir)) {
		return nil
	}
	b, err := master.ReadBackup(from)
	if err != nil {
		return nil
	}
	db, err := store.Open(path, store.Options{ReadOnly: true})
	if err != nil {
		return nil
	}
	defer db.Close() // read-only: there is nothing to lose
	var own crm.Lineage
	var rev crm.Rev
	var covered syncserver.Covered
	err = db.View(func(tx *store.Tx) (err error) {
		if rev, err = tx.Rev(); err != nil {
			return err
		}
		if own, err = tx.Lineage(); err != nil {
			return err
		}
		covered, err = syncserver.BackupIn(tx)
		return err
	})
	if err != nil || rev <= b.Rev || own.Common(crm.Lineage{Timeline: b.Timeline}) < b.Rev {
		return nil
	}
	advice := "if no other master is left, `tradepost operator raft recover` keeps them"
	switch {
	case own.Timeline != b.Timeline:
		advice = "it was restored from there before, and `tradepost serve` runs it"
	case covered.Rev > b.Rev:
		advice += fmt.Sprintf("; if they are of no use restore the backup of %s, which ends at rev %d, as branches may have forgotten what older ones lack",
			time.UnixMilli(covered.Millis).UTC().Format("2006-01-02 15:04:05 UTC"), covered.Rev)
	}
	return &crm.Error{Code: CodeNewerHere, Op: "restore", Item: path,
		Message: fmt.Sprintf("this master has records up to rev %d, and the backup ends at rev %d: %s", rev, b.Rev, advice)}
}
