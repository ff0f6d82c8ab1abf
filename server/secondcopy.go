package server

import (
	"path/filepath"

	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/secondcopy"
)

// openSecondCopy prepares a replica's second copy if its settings have a target.
func openSecondCopy(n *Node) (err error) {
	target := n.settings.Backup.Target
	if target == "" {
		return nil
	}
	if !filepath.IsAbs(target) {
		return config.Invalid("backup", "target: a replica needs a directory on a second disk, which works while it is offline")
	}
	n.secondCopy, err = secondcopy.NewWriter(secondcopy.Config{
		Target: target, DataDir: n.settings.Dir, Cert: n.cert, CA: n.ca,
		Edits: n.replica.History(), Blobs: n.blobs, Audit: n.audit, Logger: n.log(),
	})
	n.problems.add(n.secondCopy.DiskProblem)
	n.problems.add(n.secondCopy.OtherCopies)
	return err
}
