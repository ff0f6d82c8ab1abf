package replica

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// commitPurgeReceipt commits the receipt for a purge, unless it was already committed.
func (pg *purger) commitPurgeReceipt(ctx context.Context, p purge) error {
	lastRevs, err := pg.purgeReceiptRevs()
	if err != nil || lastRevs[p.receiptKey()] >= p.Rev {
		return err
	}
	_, err = pg.committer.commit(ctx, pg.purgeReceiptRequest(p), func(j *store.JournalTx) error {
		lastRevs[p.receiptKey()] = p.Rev
		v, err := json.Marshal(lastRevs)
		if err != nil {
			return err
		}
		return j.SetMeta(metaReceipts, v)
	})
	return err
}

// receiptKey returns a key shared by purges whose revisions are comparable: those of one territory and
// timeline.
func (p purge) receiptKey() string {
	if p.Timeline == 0 {
		return fmt.Sprint(p.Territory)
	}
	return fmt.Sprintf("%d in %d", p.Territory, p.Timeline)
}

// purgeReceiptRevs returns the revision of the last purge receipt for each receiptKey.
func (pg *purger) purgeReceiptRevs() (map[string]crm.Rev, error) {
	out := map[string]crm.Rev{}
	err := pg.files.journal.View(func(j *store.JournalTx) error {
		v, err := j.Meta(metaReceipts)
		if err != nil || len(v) == 0 {
			return err
		}
		return json.Unmarshal(v, &out)
	})
	return out, err
}

// purgeReceiptRequest returns the request that reports a purge to the masters.
func (pg *purger) purgeReceiptRequest(p purge) crm.Request {
	sum := sha256.Sum256(fmt.Appendf(nil, "tradepost purge v1 %d %s %d", pg.cfg.ID.Node, p.receiptKey(), p.Rev))
	id := crm.RecordID(sum[:16])
	id[6], id[8] = id[6]&0x0f|0x80, id[8]&0x3f|0x80 // UUIDv8, RFC 9562 §5.8
	return crm.Request{Actor: fmt.Sprintf("node-%d", pg.cfg.ID.Node), Intent: "territory.purged", Ops: []crm.Op{{
		Kind: crm.OpCreate, Entity: crm.EntityPurge, Record: id, Cells: []crm.Input{
			{Field: crm.PurgeSite, Value: crm.TextValue(pg.cfg.ID.Site)},
			{Field: crm.PurgeNode, Value: crm.IntegerValue(int64(pg.cfg.ID.Node))},
			{Field: crm.PurgeTerritory, Value: crm.TextValue(p.Code)},
			{Field: crm.PurgeRev, Value: crm.IntegerValue(int64(p.Rev))},
			{Field: crm.PurgeCount, Value: crm.IntegerValue(int64(p.Count))},
			{Field: crm.PurgeRemaining, Value: crm.IntegerValue(0)},
		}}}}
}
