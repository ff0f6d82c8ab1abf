package syncproto

import "github.com/tradepost-crm/tradepost/crm"

// A Repair reports that some of the sender's territories differ from the master's. The feed rewinds to
// Cursor, as if a session had started there with nothing staged. Every later Batch carries the Repair's
// Number; a Batch without it was sent earlier and must be discarded. The next final Batch answers the
// requests for the territories that the sender is granted. A new Repair replaces an earlier one.
type Repair struct {
	Number      uint32            // sequence number within the session, starting at 1
	Cursor      crm.Rev           // the sender's cursor: its base holds nothing newer
	Territories []TerritoryRepair // at most MaxTerritoryRepairs
}

// A TerritoryRepair is the part of a Repair that concerns one territory. It requests the records in
// Buckets, or the bucket sums if Buckets is empty.
type TerritoryRepair struct {
	Territory crm.TerritoryID
	Buckets   BucketSet
}

// MaxTerritoryRepairs is the maximum number of territories in a Repair. The bucket sums of that many
// territories fit in a Batch along with its items.
const MaxTerritoryRepairs = 256

// Kind returns KindRepair.
func (*Repair) Kind() Kind { return KindRepair }

func (f *Repair) fields(c *codec) {
	number(c, "number", &f.Number)
	c.rev("cursor", &f.Cursor)
	c.repairs("wants", &f.Territories)
	if f.Number == 0 {
		c.fail("number", "repair numbers start at 1")
	}
}

func (c *codec) repairs(name string, v *[]TerritoryRepair) {
	walkList(c, name, v, MaxTerritoryRepairs, 1+32, func(w *TerritoryRepair) {
		number(c, "territory", &w.Territory)
		c.fixed("buckets", w.Buckets[:])
	})
}

// Reports sends the progress of downstream nodes to the upstream node. The reports are only hints.
type Reports struct {
	Reports []Report
}

// A Report is the replication progress of one node.
type Report struct {
	Node              crm.NodeID
	Cursor            crm.Rev
	MinPendingSeenRev crm.Rev // see Hello.MinPendingSeenRev
	SeenMillis        int64   // time of the last contact, by the reporting node's clock
}

// Kind returns KindReports.
func (*Reports) Kind() Kind { return KindReports }

func (f *Reports) fields(c *codec) {
	walkList(c, "reports", &f.Reports, maxReports, 4, func(r *Report) {
		number(c, "node", &r.Node)
		c.rev("cursor", &r.Cursor)
		c.rev("low_base", &r.MinPendingSeenRev)
		c.time("seen", &r.SeenMillis)
	})
}

// maxReports keeps a frame of reports small.
const maxReports = 4096
