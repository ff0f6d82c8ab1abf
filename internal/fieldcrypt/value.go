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

// The codes of this package.
const (
	CodeNoKeys    crm.Code = "keys_missing"  // this node has not got the keys of the value
	CodeForgotten crm.Code = "key_destroyed" // the record was erased: nobody opens its values again
	CodeForeign   crm.Code = "seal_broken"   // the value was changed, or is another field's
)

// A Place is where a value belongs. It opens nowhere else.
type Place struct {
	Entity    crm.EntityID
	Record    crm.RecordID
	Field     crm.FieldID
	Territory crm.TerritoryID
}

// A Sealed is what everybody sees of a sealed value:
//
//	 1  version, 1
//	 4  root
//	 4  territory
//	16  record
//	 2  mark, 0 if the field is not looked for by its value
//	12  nonce
//	 …  AES-256-GCM of the text, after the length of which it is filled up to whole blocks
//
// The associated data are all before the nonce, the entity and the field.
type Sealed struct {
	Root      RootID
	Territory crm.TerritoryID
	Record    crm.RecordID
	Mark      Mark
	body      []byte // nonce and ciphertext
	head      []byte
}

// A Mark is the same for equal texts of one field in one territory, under one root. It is so
// short that others have the same one too: it finds few records among many, and does not tell
// which of a million numbers a record has.
type Mark uint16

const (
	version   = 1
	headSize  = 1 + 4 + 4 + 16 + 2
	nonceSize = 12
	tagSize   = 16
	// block is what a text is filled up to, in bytes with two for its length, so that a
	// value does not tell how long it is.
	block = 32
)

// Parse reads the bytes of a sealed value. They belong to the result.
func Parse(v crm.Value) (Sealed, error) {
	b := v.Sealed()
	if len(b) < headSize+nonceSize+tagSize+block || b[0] != version {
		return Sealed{}, &crm.Error{Code: CodeForeign, Op: "open sealed value", Message: "the value is damaged, or of a newer tradepost"}
	}
	return Sealed{Root: RootID(binary.BigEndian.Uint32(b[1:])), Territory: crm.TerritoryID(binary.BigEndian.Uint32(b[5:])), Record: crm.RecordID(b[9:25]),
		Mark: Mark(binary.BigEndian.Uint16(b[25:])), head: b[:headSize], body: b[headSize:]}, nil
}

// Seal encrypts a text for its place, under the root that is in force. marked says whether it
// can be looked for. Errors have CodeNoKeys or CodeForgotten.
func (r *Ring) Seal(rand io.Reader, now time.Time, at Place, marked bool, text string) (crm.Value, error) {
	x := r.CurrentOf(at.Territory, now)
	if x == nil {
		return crm.Value{}, noKeys("seal", at.Territory)
	}
	half, ok := x.territory(at.Territory)
	if !ok {
		return crm.Value{}, noKeys("seal", at.Territory)
	}
	aead, err := x.aead(half, at.Record)
	if err != nil {
		return crm.Value{}, err
	}
	size := (2 + len(text) + block - 1) / block * block
	out := make([]byte, headSize+nonceSize, headSize+nonceSize+size+tagSize)
	out[0] = version
	binary.BigEndian.PutUint32(out[1:], uint32(x.ID))
	binary.BigEndian.PutUint32(out[5:], uint32(at.Territory))
	copy(out[9:], at.Record[:])
	if marked {
		binary.BigEndian.PutUint16(out[25:], uint16(markOf(x.markKey(half, markedField{at.Territory, at.Entity, at.Field}), Fold(text))))
	}
	nonce := out[headSize:]
	if _, err := io.ReadFull(rand, nonce); err != nil {
		return crm.Value{}, fmt.Errorf("seal: %w", err)
	}
	plain := binary.BigEndian.AppendUint16(make([]byte, 0, size), uint16(len(text)))
	plain = append(plain, text...)[:size]
	return crm.SealedValue(aead.Seal(out, nonce, plain, bound(out[:headSize], at))), nil
}

// Open decrypts what Seal made for the entity and the field. Errors have a code of this package.
func (r *Ring) Open(e crm.EntityID, f crm.FieldID, v crm.Value) (string, error) {
	s, err := Parse(v)
	if err != nil {
		return "", err
	}
	x := r.Root(s.Root)
	if x == nil || x.Dropped() {
		return "", noKeys("open", s.Territory)
	}
	half, ok := x.territory(s.Territory)
	if !ok {
		return "", noKeys("open", s.Territory)
	}
	aead, err := x.aead(half, s.Record)
	if err != nil {
		return "", err
	}
	plain, err := aead.Open(nil, s.body[:nonceSize], s.body[nonceSize:], bound(s.head, Place{Entity: e, Field: f}))
	if err == nil {
		if n := int(binary.BigEndian.Uint16(plain)); n <= len(plain)-2 {
			return string(plain[2 : 2+n]), nil
		}
	}
	return "", &crm.Error{Code: CodeForeign, Op: "open sealed value", Item: s.Record.String(), Message: "the value was changed on its way, or copied from another field; enter it again"}
}

// bound returns what a value is bound to.
func bound(head []byte, at Place) []byte {
	out := append(make([]byte, 0, headSize+4), head...)
	return binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16(out, uint16(at.Entity)), uint16(at.Field))
}

func noKeys(op string, t crm.TerritoryID) error {
	return &crm.Error{Code: CodeNoKeys, Op: op + " value", Item: fmt.Sprintf("territory %d", t),
		Message: "this node has not got the keys of sealed fields; it gets them from the node above once the line is up. All other fields can be read and saved meanwhile"}
}

// aead returns the cipher of a record's values.
func (x *Root) aead(half [keySize]byte, id crm.RecordID) (cipher.AEAD, error) {
	other, ok := x.tree.key(leafOf(id))
	if !ok {
		return nil, &crm.Error{Code: CodeForgotten, Op: "derive key", Item: id.String(), Message: "the record was erased and its keys are destroyed: its sealed fields cannot be read or entered any more"}
	}
	h := hmac.New(sha256.New, half[:])
	h.Write(other[:])
	c, err := aes.NewCipher(h.Sum(nil))
	if err != nil {
		return nil, err
	}
	return cipher.NewGCM(c)
}

// A markedField is a field of the records of a territory.
type markedField struct {
	territory crm.TerritoryID
	entity    crm.EntityID
	field     crm.FieldID
}

// markKey returns the key of the marks of a field, which follows from its territory's half.
func (x *Root) markKey(half [keySize]byte, of markedField) [keySize]byte {
	return x.once(of, func() [keySize]byte { return prf(half[:], "mark", uint64(of.entity), uint64(of.field)) })
}

func markOf(key [keySize]byte, folded string) Mark {
	h := prf(key[:], folded)
	return Mark(max(1, binary.BigEndian.Uint16(h[:])))
}

// Fold returns the text as it is compared with others: people write the same number with blanks,
// points and dashes and without.
func Fold(text string) string {
	return crm.FoldText(strings.Map(func(c rune) rune {
		if unicode.IsLetter(c) || unicode.IsDigit(c) {
			return c
		}
		return -1
	}, text))
}

// A Search looks for a text among the sealed values of one field. It belongs to one goroutine.
type Search struct {
	ring   *Ring
	entity crm.EntityID
	field  crm.FieldID
	text   string
	marks  map[markKey]Mark
}

type markKey struct {
	root      RootID
	territory crm.TerritoryID
}

// Search returns a Search for a text in a field whose values are marked.
func (r *Ring) Search(e crm.EntityID, f crm.FieldID, text string) *Search {
	return &Search{ring: r, entity: e, field: f, text: Fold(text), marks: map[markKey]Mark{}}
}

// Matches reports whether the value is the text. It opens only values with its mark; those for
// which there are no keys do not match.
func (s *Search) Matches(v crm.Value) bool {
	x, err := Parse(v)
	if err != nil {
		return false
	}
	k := markKey{x.Root, x.Territory}
	mark, known := s.marks[k]
	if !known {
		if root := s.ring.Root(x.Root); root != nil && !root.Dropped() {
			if half, ok := root.territory(x.Territory); ok {
				mark = markOf(root.markKey(half, markedField{x.Territory, s.entity, s.field}), s.text)
			}
		}
		s.marks[k] = mark
	}
	if mark == 0 || mark != x.Mark {
		return false
	}
	text, err := s.ring.Open(s.entity, s.field, v)
	return err == nil && Fold(text) == s.text
}
