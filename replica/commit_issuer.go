package replica

import (
	"fmt"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// metaIssuer is the journal key of the name that this disk puts in its document numbers, as text.
const metaIssuer = "replica/issuer"

// issuerName returns the name that this disk puts in its document numbers, and chooses it on first use.
//
// A disk cannot know which numbers an earlier disk of its site issued: they may never have synced, or their
// documents may have been deleted or moved away. So only the site's first disk uses the plain site name.
// A later node adds its node number, which is never reused, after a period, which no site name contains.
func issuerName(j *store.JournalTx, tx *store.Tx, id store.Identity) (string, error) {
	stored, err := j.Meta(metaIssuer)
	if len(stored) > 0 || err != nil {
		return string(stored), err
	}
	first, err := isFirstReplica(tx, id)
	if err != nil {
		return "", err
	}
	name := strings.ToUpper(id.Site)
	if !first {
		name = fmt.Sprintf("%s.%d", name, id.Node)
	}
	return name, j.SetMeta(metaIssuer, []byte(name))
}

// isFirstReplica reports whether the node records prove that no earlier node was a replica of this site.
// They do not if some are missing, as they are after the masters were restored from a backup.
func isFirstReplica(tx *store.Tx, id store.Identity) (bool, error) {
	others := int64(0)
	for node, err := range tx.Scan(crm.EntityNode) {
		if err != nil {
			return false, err
		}
		isReplicaOfSite := node.Value(crm.NodeRole).Str() == "replica" && strings.EqualFold(node.Value(crm.NodeSite).Str(), id.Site)
		if node.Value(crm.NodeNumber).Int() < int64(id.Node) && !isReplicaOfSite {
			others++
		}
	}
	return others == int64(id.Node)-1, nil
}

// renameIssuer starts new series on a disk that turned out to be an old copy, because its counters are
// behind. The name is new, because the disk ends the masters' current incarnation with its next handshake.
func renameIssuer(j *store.JournalTx, id store.Identity, current crm.Incarnation) error {
	return j.SetMeta(metaIssuer, fmt.Appendf(nil, "%s.%d.%d", strings.ToUpper(id.Site), id.Node, current))
}
