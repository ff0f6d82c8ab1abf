package replica

import "encoding/binary"

// Metadata keys in the base file.
const (
	metaDecided         = "replica/decided"         // highest decided local Seq: 8 bytes
	metaStaged          = "replica/staged"          // the syncproto.Checkpoint of a catch-up
	metaFullTerritories = "replica/full"            // territories that the catch-up sends in full: 4 bytes each
	metaBuckets         = "replica/buckets"         // buckets that the catch-up sends in full: territory (4 bytes) and set (32 bytes) each
	metaPendingRepairs  = "replica/pending_repairs" // pending repairs: see pendingRepair
	metaPurge           = "replica/purge"           // JSON: purges that have no receipt yet
	metaCompact         = "replica/compact"         // present if purged data may still be in free pages
)

// Metadata keys in the journal file.
const (
	metaReceipts       = "replica/proven"  // JSON: revision of the last purge receipt for each purge.receiptKey
	metaRetentionMarks = "replica/settled" // when mutations were decided: see retentionMark
	metaRemoved        = "replica/removed" // present if the cluster has removed this node
	metaLocalPrefix    = "local/"          // followed by a name: see Replica.SetLocalValue
)

// A metaTx is a transaction on either file.
type metaTx interface {
	Meta(string) ([]byte, error)
	SetMeta(string, []byte) error
}

// getNumber returns the number stored under name, or 0 if there is none.
func getNumber(b metaTx, name string) (uint64, error) {
	v, err := b.Meta(name)
	if err != nil || len(v) != 8 {
		return 0, err
	}
	return binary.BigEndian.Uint64(v), nil
}

func setNumber(b metaTx, name string, n uint64) error {
	return b.SetMeta(name, binary.BigEndian.AppendUint64(nil, n))
}
