package store

import (
	"hash/maphash"
	"sync"

	"github.com/tradepost-crm/tradepost/crm"
)

// SharedRecord is like [Reader.Record], but the result may be cached, so the caller must not modify it. It suits records
// that many requests read, such as users and those that have just changed.
func (r *Reader) SharedRecord(e crm.EntityID, id crm.RecordID) (*crm.Record, error) {
	k := RecordKey{e, id}
	if !readsFromBase(r, k) {
		return r.Record(e, id)
	}
	rec, err := r.base.sharedRecord(k)
	if rec != nil && r.scope != nil && r.scope.HidesCells(rec) {
		rec = rec.Clone()
	}
	return r.applyScope(rec, err)
}

// readsFromBase returns true only if r shows the committed version of the record.
func readsFromBase(r *Reader, k RecordKey) bool {
	return r.unsaved == nil && (r.overlay == nil || !r.overlay.hasOverlay(k))
}

// A sharedView is the View for permission checks, which read the same users, sites and parents in every request.
type sharedView struct{ *Reader }

func (v sharedView) Record(e crm.EntityID, id crm.RecordID) (*crm.Record, error) {
	return v.SharedRecord(e, id)
}

// Title returns the record's display name, or "" if the record does not exist.
func (r *Reader) Title(e crm.EntityID, id crm.RecordID) (string, error) {
	k, def := RecordKey{e, id}, r.Schema().EntityByID(e)
	if def == nil {
		return "", nil
	}
	if readsFromBase(r, k) {
		if encoded, err := sharedEncoding(r.base, k); err != nil {
			return "", err
		} else if encoded != "" {
			return titleFromEncoding(r, def, k, encoded)
		}
	}
	rec, err := r.Record(e, id)
	if err != nil || rec == nil {
		return "", err
	}
	return def.TitleOf(rec), nil
}

var rawPool = sync.Pool{New: func() any { return new(crm.Raw) }}

// titleFromEncoding decodes only the title of a committed record. A page can link to hundreds of records.
func titleFromEncoding(r *Reader, def *crm.Entity, k RecordKey, encoded string) (string, error) {
	raw := rawPool.Get().(*crm.Raw)
	defer rawPool.Put(raw)
	if err := raw.ResetString(k.ID, encoded); err != nil {
		return "", r.corruptRecordError(k, false, err)
	}
	if r.scope != nil {
		if ok, err := r.isVisible(k, raw); !ok || err != nil {
			return "", err
		}
	}
	title := def.TitleFrom(func(name string) string {
		f := def.Field(name)
		return f.Display(raw.Value(f.ID)).String()
	})
	if err := raw.Err(); err != nil {
		return "", r.corruptRecordError(k, false, err)
	}
	return title, nil
}

// maxKeyHints is enough for the email addresses of a node's active users.
const maxKeyHints = 1 << 14

// keyHints remembers which record last had a value of a unique field. A hint is verified against that record, so commits
// need not invalidate it. Values are hashed, because they may have to be erased. It is safe for concurrent use.
type keyHints struct {
	mu  sync.RWMutex // protects ids
	ids map[hintKey]crm.RecordID
}

type hintKey struct {
	entity crm.EntityID
	field  crm.FieldID
	value  uint64
}

var hintSeed = maphash.MakeSeed()

// lookUp implements [Reader.Lookup] for an entity without pending edits.
func (h *keyHints) lookUp(r *Reader, e *crm.Entity, f *crm.Field, v crm.Value) (crm.RecordID, bool, error) {
	value := f.EqualityKey(v)
	key := hintKey{e.ID, f.ID, maphash.String(hintSeed, value)}
	h.mu.RLock()
	id, ok := h.ids[key]
	h.mu.RUnlock()
	if ok {
		if rec, err := r.SharedRecord(e.ID, id); err != nil {
			return crm.RecordID{}, false, err
		} else if liveCount(rec) > 0 && f.EqualityKey(rec.Value(f.ID)) == value {
			return id, true, nil
		}
	}
	id, ok, err := lookUpInIndex(r, e, f, v)
	if ok {
		h.mu.Lock()
		defer h.mu.Unlock()
		if h.ids == nil || len(h.ids) >= maxKeyHints {
			h.ids = map[hintKey]crm.RecordID{}
		}
		h.ids[key] = id
	}
	return id, ok, err
}
