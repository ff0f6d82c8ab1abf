package fieldcrypt

import (
	"io"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// An Encryptor encrypts user input before it becomes part of a mutation.
type Encryptor struct {
	Ring *Ring
	Rand io.Reader
	Now  time.Time
	Site string   // the node's site; its home territory is the default for new records
	View crm.View // unfiltered view of the node's data

	AtMaster bool // whether the node is a master
}

// EncryptOps returns ops with the plaintext of every encrypted field replaced by ciphertext. Other ops are
// unchanged. If the record already has the same plaintext, its existing ciphertext is reused. Errors have
// a code from this package and name the field.
func (enc Encryptor) EncryptOps(ops []crm.Op) ([]crm.Op, error) {
	out := ops
	for i, op := range ops {
		e := enc.View.Schema().EntityByID(op.Entity)
		for j, c := range op.Cells {
			if e == nil || c.Value.IsNull() {
				continue
			}
			f := e.FieldByID(c.Field)
			if f == nil || f.Kind != crm.Encrypted {
				continue
			}
			v, err := enc.encryptValue(ops, op, f, c.Value)
			if err != nil {
				return nil, withFieldName(f, err)
			}
			if &out[0] == &ops[0] {
				out = slices.Clone(ops)
			}
			if &out[i].Cells[0] == &ops[i].Cells[0] {
				out[i].Cells = slices.Clone(op.Cells)
			}
			out[i].Cells[j].Value = v
		}
	}
	return out, nil
}

// CheckGuards rejects guards on encrypted fields, because they would contain the plaintext.
func (enc Encryptor) CheckGuards(guards []crm.Guard) error {
	for _, c := range guards {
		if e := enc.View.Schema().EntityByID(c.Entity); e != nil {
			if f := e.FieldByID(c.Field); f != nil && f.Kind == crm.Encrypted {
				return &crm.Error{Code: crm.CodeInvalid, Op: "guard edit", Item: f.Name, Message: "an encrypted field cannot be used in an edit condition"}
			}
		}
	}
	return nil
}

func withFieldName(f *crm.Field, err error) error {
	if e, ok := err.(*crm.Error); ok {
		annotated := *e
		annotated.Item = f.Name
		return &annotated
	}
	return err
}

// encryptValue returns the encrypted value to store in a field.
func (enc Encryptor) encryptValue(ops []crm.Op, op crm.Op, f *crm.Field, v crm.Value) (crm.Value, error) {
	r, err := enc.View.Record(op.Entity, op.Record)
	if err != nil {
		return v, err
	}
	if v.Kind() == crm.Encrypted { // already encrypted, because it comes from a queued edit
		return v, enc.CheckBelongsTo(op.Entity, op.Record, v)
	}
	t, err := enc.predictTerritory(ops, op, r, 0)
	if err != nil {
		return v, err
	}
	if r != nil {
		if stored := r.Value(f.ID); !stored.IsNull() && enc.UsesCurrentKeys(stored, op.Record, t) {
			if text, err := enc.Ring.Decrypt(op.Entity, f.ID, stored); err == nil && text == v.Str() {
				return stored, nil
			}
		}
	}
	return enc.Ring.Encrypt(enc.Rand, enc.Now, Location{Entity: op.Entity, Record: op.Record, Field: f.ID, Territory: t}, f.Indexed, v.Str())
}

// CheckBelongsTo returns nil if an encrypted value belongs to the record or to one merged into it. Without
// this check, a user who can read one record could decrypt another record's value by copying it there.
func (enc Encryptor) CheckBelongsTo(e crm.EntityID, id crm.RecordID, v crm.Value) error {
	envelope, err := ParseEnvelope(v)
	if err != nil || envelope.Record == id {
		return err
	}
	if survivor, err := crm.Survivor(enc.View.Record, e, envelope.Record); err != nil || survivor != nil && survivor.ID == id {
		return err
	}
	return &crm.Error{Code: CodeDecryptionFailed, Op: "decrypt value", Message: "the value belongs to another record; enter it again"}
}

// Decrypt returns the plaintext of a record's encrypted value.
func (enc Encryptor) Decrypt(r *crm.Record, f crm.FieldID, v crm.Value) (string, error) {
	if err := enc.CheckBelongsTo(r.Entity, r.ID, v); err != nil {
		return "", err
	}
	return enc.Ring.Decrypt(r.Entity, f, v)
}

// Reencrypt returns a record's value encrypted with the current keys.
func (enc Encryptor) Reencrypt(v crm.Value, f *crm.Field, r *crm.Record) (crm.Value, error) {
	text, err := enc.Decrypt(r, f.ID, v)
	if err != nil {
		return v, err
	}
	return enc.Ring.Encrypt(enc.Rand, enc.Now, Location{Entity: r.Entity, Record: r.ID, Field: f.ID, Territory: KeyTerritory(r)}, f.Indexed, text)
}

// KeyTerritory returns the territory whose key encrypts a record's values. Credentials use the key of the
// shared territory, so that the masters can move and copy them without decrypting them.
func KeyTerritory(r *crm.Record) crm.TerritoryID {
	if r.Entity.IsSiteCredential() {
		return crm.Shared
	}
	return r.Territory
}

// UsesCurrentKeys reports whether v is encrypted with the current keys for the record and territory.
func (enc Encryptor) UsesCurrentKeys(v crm.Value, id crm.RecordID, t crm.TerritoryID) bool {
	envelope, err := ParseEnvelope(v)
	root := enc.Ring.ActiveRootFor(t, enc.Now)
	return err == nil && root != nil && envelope.Root == root.ID && envelope.Record == id && envelope.Territory == t
}

// maxParentDepth limits how many parent records are followed to find a territory.
const maxParentDepth = 8

// predictTerritory predicts the territory of an op's record. If the masters assign a different one, they
// re-encrypt its values.
func (enc Encryptor) predictTerritory(ops []crm.Op, op crm.Op, r *crm.Record, depth int) (crm.TerritoryID, error) {
	s := enc.View.Schema()
	e := s.EntityByID(op.Entity)
	switch {
	case e.Home == crm.HomeShared, e.ID.IsSiteCredential(): // see KeyTerritory
		return crm.Shared, nil
	case e.Home == crm.HomeHeadOffice:
		return crm.HeadOffice, nil
	}
	if t, ok, err := enc.View.TerritoryByCode(e.InputValue(op.Cells, field.Territory).Str()); e.Parent == "" && ok || err != nil {
		return t, err
	}
	if parentID := e.InputValue(op.Cells, e.Parent).Link(); !parentID.IsZero() && depth < maxParentDepth {
		target := s.Entity(e.Field(e.Parent).Target)
		parent, err := enc.View.Record(target.ID, parentID)
		if err != nil {
			return 0, err
		}
		i := slices.IndexFunc(ops, func(o crm.Op) bool { return o.Record == parentID && o.Entity == target.ID })
		if parent != nil && i < 0 {
			return parent.Territory, nil
		}
		if i >= 0 {
			return enc.predictTerritory(ops, ops[i], parent, depth+1)
		}
	}
	if r != nil {
		return r.Territory, nil
	}
	return enc.homeTerritory()
}

// homeTerritory returns the territory of a new record that has neither a parent nor an explicit territory.
// This is the home territory of the node's site, otherwise a branch's first territory, otherwise
// crm.HeadOffice.
func (enc Encryptor) homeTerritory() (crm.TerritoryID, error) {
	e := enc.View.Schema().EntityByID(crm.EntitySite)
	id, ok, err := enc.View.Lookup(e, e.FieldByID(crm.SiteName), crm.TextValue(enc.Site))
	if err != nil || !ok {
		return crm.HeadOffice, err
	}
	site, err := enc.View.Record(e.ID, id)
	if err != nil || site == nil {
		return crm.HeadOffice, err
	}
	codes := []string{site.Value(crm.SiteHome).Str()}
	if !enc.AtMaster {
		codes = append(codes, site.Value(crm.SiteTerritories).Set()...)
	}
	for _, code := range codes {
		if t, ok, err := enc.View.TerritoryByCode(code); ok && code != "" || err != nil {
			return t, err
		}
	}
	return crm.HeadOffice, nil
}
