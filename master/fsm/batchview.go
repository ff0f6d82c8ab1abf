package fsm

import (
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// maxBatchRecords limits the records that a batchView keeps.
const maxBatchRecords = 256

// A batchView is a crm.View for consecutive decisions. It keeps the records that they have read
// by ID, because most mutations of a batch link to the same few users, accounts and products.
type batchView struct {
	*store.Tx
	records map[crm.RecordRef]*crm.Record
}

func newBatchView(tx *store.Tx) *batchView {
	return &batchView{tx, map[crm.RecordRef]*crm.Record{}}
}

// Record returns a record that the caller must not modify.
func (v *batchView) Record(e crm.EntityID, id crm.RecordID) (*crm.Record, error) {
	ref := crm.RecordRef{Entity: e, ID: id}
	if r := v.records[ref]; r != nil {
		return r, nil
	}
	r, err := v.Tx.Record(e, id)
	if r != nil {
		if len(v.records) == maxBatchRecords {
			clear(v.records)
		}
		v.records[ref] = r
	}
	return r, err
}

// Put writes a record to the transaction.
func (v *batchView) Put(r *crm.Record) error {
	delete(v.records, r.Ref())
	return v.Tx.Put(r)
}
