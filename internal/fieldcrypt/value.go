package fieldcrypt

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io"
	"strings"
	"time"
	"unicode"

	"github.com/tradepost-crm/tradepost/crm"
)

// Error codes.
const (
	CodeNoKeys           crm.Code = "keys_missing"      // this node does not have the value's keys
	CodeKeyDestroyed     crm.Code = "key_destroyed"     // the record was erased, so its values can never be decrypted
	CodeDecryptionFailed crm.Code = "decryption_failed" // the value was modified or belongs to another field
)

// A Location identifies the record and field that a value is bound to. The value cannot be decrypted
// anywhere else.
type Location struct {
	Entity    crm.EntityID
	Record    crm.RecordID
	Field     crm.FieldID
	Territory crm.TerritoryID
}

// An Envelope is the part of an encrypted value that can be parsed without keys. Its layout, in bytes:
//
//	 1  version, 1
//	 4  root
//	 4  territory
//	16  record
//	 2  blind index, 0 if the field is not searchable
//	12  nonce
//	 …  AES-256-GCM of the length-prefixed text, padded to whole blocks
//
// The associated data is everything before the nonce, plus the entity and the field.
type Envelope struct {
	Root       RootID
	Territory  crm.TerritoryID
	Record     crm.RecordID
	BlindIndex BlindIndex
	body       []byte // nonce and ciphertext
	header     []byte
}

// A BlindIndex is a keyed hash that is equal for equal plaintexts within one field, territory and root. It
// is deliberately short enough to collide: it narrows a search to a few records, but does not reveal which
// of a million numbers a record holds.
type BlindIndex uint16

const (
	envelopeVersion = 1
	headerSize      = 1 + 4 + 4 + 16 + 2
	nonceSize       = 12
	tagSize         = 16
	// blockSize is the padding unit in bytes, including the two-byte length prefix. Padding hides the exact
	// length of the plaintext.
	blockSize = 32
)

// ParseEnvelope parses an encrypted value without decrypting it. The result shares no memory with v.
func ParseEnvelope(v crm.Value) (Envelope, error) {
	b := v.Encrypted()
	if len(b) < headerSize+nonceSize+tagSize+blockSize || b[0] != envelopeVersion {
		const message = "the value is corrupt or was written by a newer version of tradepost"
		return Envelope{}, &crm.Error{Code: CodeDecryptionFailed, Op: "decrypt value", Message: message}
	}
	return Envelope{Root: RootID(binary.BigEndian.Uint32(b[1:])), Territory: crm.TerritoryID(binary.BigEndian.Uint32(b[5:])), Record: crm.RecordID(b[9:25]),
		BlindIndex: BlindIndex(binary.BigEndian.Uint16(b[25:])), header: b[:headerSize], body: b[headerSize:]}, nil
}

// Encrypt encrypts text for a location under the active root. If indexed is true, the value gets a blind
// index, which makes it searchable. Errors have code CodeNoKeys or CodeKeyDestroyed.
func (r *Ring) Encrypt(rand io.Reader, now time.Time, loc Location, indexed bool, text string) (crm.Value, error) {
	root := r.ActiveRootFor(loc.Territory, now)
	if root == nil {
		return crm.Value{}, noKeysError("encrypt", loc.Territory)
	}
	territoryKey, ok := root.territoryKey(loc.Territory)
	if !ok {
		return crm.Value{}, noKeysError("encrypt", loc.Territory)
	}
	aead, err := root.aead(territoryKey, crm.RecordRef{Entity: loc.Entity, ID: loc.Record})
	if err != nil {
		return crm.Value{}, err
	}
	size := (2 + len(text) + blockSize - 1) / blockSize * blockSize
	out := make([]byte, headerSize+nonceSize, headerSize+nonceSize+size+tagSize)
	out[0] = envelopeVersion
	binary.BigEndian.PutUint32(out[1:], uint32(root.ID))
	binary.BigEndian.PutUint32(out[5:], uint32(loc.Territory))
	copy(out[9:], loc.Record[:])
	if indexed {
		binary.BigEndian.PutUint16(out[25:], uint16(blindIndexOf(root.indexKey(territoryKey, indexedField{loc.Territory, loc.Entity, loc.Field}), Fold(text))))
	}
	nonce := out[headerSize:]
	if _, err := io.ReadFull(rand, nonce); err != nil {
		return crm.Value{}, fmt.Errorf("encrypt value: %w", err)
	}
	plaintext := binary.BigEndian.AppendUint16(make([]byte, 0, size), uint16(len(text)))
	plaintext = append(plaintext, text...)[:size]
	return crm.EncryptedValue(aead.Seal(out, nonce, plaintext, associatedData(out[:headerSize], loc))), nil
}

// Decrypt decrypts a value that Encrypt produced for the entity and field. Errors have a code from this
// package.
func (r *Ring) Decrypt(e crm.EntityID, f crm.FieldID, v crm.Value) (string, error) {
	s, err := ParseEnvelope(v)
	if err != nil {
		return "", err
	}
	root := r.Root(s.Root)
	if root == nil || root.Dropped() {
		return "", noKeysError("decrypt", s.Territory)
	}
	territoryKey, ok := root.territoryKey(s.Territory)
	if !ok {
		return "", noKeysError("decrypt", s.Territory)
	}
	aead, err := root.aead(territoryKey, crm.RecordRef{Entity: e, ID: s.Record})
	if err != nil {
		return "", err
	}
	plaintext, err := aead.Open(nil, s.body[:nonceSize], s.body[nonceSize:], associatedData(s.header, Location{Entity: e, Field: f}))
	if err == nil {
		if n := int(binary.BigEndian.Uint16(plaintext)); n <= len(plaintext)-2 {
			return string(plaintext[2 : 2+n]), nil
		}
	}
	const message = "the value was modified or copied from another field; enter it again"
	return "", &crm.Error{Code: CodeDecryptionFailed, Op: "decrypt value", Item: s.Record.String(), Message: message}
}

// associatedData returns the additional data that a value is authenticated with.
func associatedData(header []byte, loc Location) []byte {
	out := append(make([]byte, 0, headerSize+4), header...)
	return binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16(out, uint16(loc.Entity)), uint16(loc.Field))
}

func noKeysError(op string, t crm.TerritoryID) error {
	return &crm.Error{Code: CodeNoKeys, Op: op + " value", Item: fmt.Sprintf("territory %d", t),
		Message: "this node does not have the keys for encrypted fields; " +
			"ask a site manager to unlock it, or wait until it is online. Until then, all other fields can be read and saved"}
}

// aead returns the cipher for a record's values.
func (r *Root) aead(territoryKey [keySize]byte, ref crm.RecordRef) (cipher.AEAD, error) {
	recordKey, ok := r.tree.key(leafOf(ref))
	if !ok {
		const message = "the record was erased and its keys were destroyed: " +
			"its encrypted fields can no longer be read or written"
		return nil, &crm.Error{Code: CodeKeyDestroyed, Op: "derive key", Item: ref.ID.String(), Message: message}
	}
	h := hmac.New(sha256.New, territoryKey[:])
	h.Write(recordKey[:])
	c, err := aes.NewCipher(h.Sum(nil))
	if err != nil {
		return nil, err
	}
	return cipher.NewGCM(c)
}

// An indexedField identifies a searchable field within a territory.
type indexedField struct {
	territory crm.TerritoryID
	entity    crm.EntityID
	field     crm.FieldID
}

// indexKey derives a field's blind index key from the territory key.
func (r *Root) indexKey(territoryKey [keySize]byte, field indexedField) [keySize]byte {
	return r.cachedKey(field, func() [keySize]byte { return prf(territoryKey[:], "mark", uint64(field.entity), uint64(field.field)) })
}

func blindIndexOf(key [keySize]byte, folded string) BlindIndex {
	h := prf(key[:], folded)
	return BlindIndex(max(1, binary.BigEndian.Uint16(h[:])))
}

// Fold normalizes text for comparison, because users write the same number with and without spaces, dots
// and dashes.
func Fold(text string) string {
	return crm.FoldText(strings.Map(func(c rune) rune {
		if unicode.IsLetter(c) || unicode.IsDigit(c) {
			return c
		}
		return -1
	}, text))
}

// A Search matches the encrypted values of one field against a plaintext. It is not safe for concurrent
// use.
type Search struct {
	ring       *Ring
	entity     crm.EntityID
	field      crm.FieldID
	foldedText string
	indexes    map[indexKey]BlindIndex
}

type indexKey struct {
	root      RootID
	territory crm.TerritoryID
}

// Search returns a Search for text in a field that has a blind index.
func (r *Ring) Search(e crm.EntityID, f crm.FieldID, text string) *Search {
	return &Search{ring: r, entity: e, field: f, foldedText: Fold(text), indexes: map[indexKey]BlindIndex{}}
}

// Matches reports whether v decrypts to the search text. It decrypts only values with a matching blind
// index. Values whose keys are unavailable do not match.
func (s *Search) Matches(v crm.Value) bool {
	envelope, err := ParseEnvelope(v)
	if err != nil {
		return false
	}
	k := indexKey{envelope.Root, envelope.Territory}
	index, known := s.indexes[k]
	if !known {
		if root := s.ring.Root(envelope.Root); root != nil && !root.Dropped() {
			if territoryKey, ok := root.territoryKey(envelope.Territory); ok {
				index = blindIndexOf(root.indexKey(territoryKey, indexedField{envelope.Territory, s.entity, s.field}), s.foldedText)
			}
		}
		s.indexes[k] = index
	}
	if index == 0 || index != envelope.BlindIndex {
		return false
	}
	text, err := s.ring.Decrypt(s.entity, s.field, v)
	return err == nil && Fold(text) == s.foldedText
}
