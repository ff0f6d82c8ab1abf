package blobsync

import (
	"crypto/sha256"
	"encoding/hex"
	"iter"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/store"
)

var local = crm.Consistency{Level: crm.Local}

// IDOf returns the blob that a record of e refers to. It returns false if there is none, or if the record's hash or
// size is malformed.
func IDOf(e *crm.Entity, rec *crm.Record) (id blob.ID, ok bool) {
	if e == nil || e.Blob == nil || rec == nil {
		return id, false
	}
	sum, err := hex.DecodeString(rec.Value(e.Blob.Hash).Str())
	size := rec.Value(e.Blob.Size).Int()
	if err != nil || len(sum) != sha256.Size || size < 1 || size > crm.MaxBlob {
		return id, false
	}
	return blob.ID{Owner: rec.ID, Sum: [sha256.Size]byte(sum), Size: size}, true
}

// Referenced yields the blobs of a database's records, including those in the recycle bin. A branch may not have
// uploaded all of them yet.
func Referenced(tx *store.Tx) iter.Seq2[blob.ID, error] {
	return func(yield func(blob.ID, error) bool) {
		for rec, err := range tx.BlobOwners() {
			if err != nil {
				yield(blob.ID{}, err)
				return
			}
			if id, ok := IDOf(tx.Schema().EntityByID(rec.Entity), rec); ok && !yield(id, nil) {
				return
			}
		}
	}
}

// A reference is what a record says about its blob. The zero value means that there is no blob.
type reference struct {
	id        blob.ID
	territory crm.TerritoryID
	author    crm.NodeID // the node at which the content was attached
	priority  priority
	pending   bool // the masters have not committed it
	deleted   bool
	edited    bool // a committed edit has changed the record since the content was attached
}

func (ref reference) exists() bool { return ref.id.Size > 0 }

func referenceOf(s *crm.Schema, rec *crm.Record) reference {
	if rec == nil {
		return reference{}
	}
	e := s.EntityByID(rec.Entity)
	id, ok := IDOf(e, rec)
	if !ok {
		return reference{}
	}
	stamp := rec.Cell(e.Blob.Hash).Stamp
	ref := reference{id: id, territory: rec.Territory, author: stamp.Node, pending: stamp.Rev == crm.Pending, deleted: rec.Deleted}
	ref.edited = rec.Stamp.Rev != crm.Pending && rec.Stamp.Rev > stamp.Rev
	if !rec.Deleted && !e.Blob.OnDemand {
		ref.priority = essential
	}
	return ref
}

func findReference(rd *store.Reader, id blob.ID) (reference, error) {
	for e := range rd.Schema().BlobEntities() {
		rec, err := rd.Record(e.ID, id.Owner)
		if ref := referenceOf(rd.Schema(), rec); ref.id == id || err != nil {
			return ref, err
		}
	}
	return reference{}, nil
}

// inReview reports whether an open review item may still create or change the owner of a blob.
func inReview(rd *store.Reader, owner crm.RecordID) (bool, error) {
	for e := range rd.Schema().BlobEntities() {
		for item, err := range crm.ReviewsAbout(rd, e.Ref(owner)) {
			if err != nil || item.Value(crm.ReviewStatus).Str() == "open" && item.Value(crm.ReviewKind).Str() != crm.KindNotice {
				return true, err
			}
		}
	}
	return false, nil
}

// reviewNeedsUpload reports whether a client's own edit of a blob's owner awaits review, or was applied in a review.
// The masters take the content before the decision, because the client may be gone by then.
func reviewNeedsUpload(rd *store.Reader, owner crm.RecordID, client Access, applied bool) (bool, error) {
	for e := range rd.Schema().BlobEntities() {
		for item, err := range crm.ReviewsAbout(rd, e.Ref(owner)) {
			if err != nil {
				return false, err
			}
			open := item.Value(crm.ReviewStatus).Str() == "open"
			if (applied || open) && client.ActsFor(crm.NodeID(item.Value(crm.ReviewNode).Int())) {
				return true, nil
			}
		}
	}
	return false, nil
}

// A policy holds the settings of a node's site. Masters ignore them.
type policy struct {
	replica    bool
	cacheBytes int64 // 0: prefetch everything
	rate       int64 // bytes per second; 0: no limit
}

func readPolicy(rd *store.Reader, replica bool) (policy, error) {
	p := policy{replica: replica}
	if !replica {
		return p, nil
	}
	e := rd.Schema().EntityByID(crm.EntitySite)
	site, err := rd.RecordByKey(e, e.FieldByID(crm.SiteName), crm.TextValue(rd.Site()))
	if site != nil {
		p.cacheBytes, p.rate = site.Value(crm.SiteFileCacheMB).Int()<<20, site.Value(crm.SiteFileRateKbps).Int()*1000/8
	}
	return p, err
}

// prefetches reports whether the node downloads a blob before anyone asks for it.
func (p policy) prefetches(ref reference) bool {
	return ref.exists() && (!p.replica || !ref.deleted && !ref.pending && (p.cacheBytes == 0 || ref.priority == essential))
}
