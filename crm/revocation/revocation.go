// Package revocation defines which changes take access away or opt a person out, and the signed statements with which
// nodes make restored masters repeat them. See docs/internals/design/0025-credentials-and-revocations.md.
package revocation

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Term is a part of a record on which access depends.
type Term struct {
	Entity  crm.EntityID `json:"entity"`
	Record  crm.RecordID `json:"record"`
	Field   crm.FieldID  `json:"field,omitempty"`   // 0: the record's existence
	Element string       `json:"element,omitempty"` // one of the field's values, such as a role; "": the whole field
}

// A Revocation says that a decision narrowed a term. If a later decision widens the term, it updates Value or Lifted.
type Revocation struct {
	Term
	Timeline uint64     `json:"timeline"`
	Rev      crm.Rev    `json:"rev"`
	Branch   crm.NodeID `json:"branch,omitempty"` // the node that made the edit; 0: a master

	Value  json.RawMessage `json:"value,omitempty"`  // the widest value that the field may have, in its API form
	Lifted bool            `json:"lifted,omitempty"` // it no longer applies

	OptOut bool   `json:"opt_out,omitempty"` // it restricts contact with a person, instead of access
	Block  []byte `json:"block,omitempty"`   // the encrypted ID and values of a record that must exist; see Key.Block

	Address crm.RecordID `json:"address,omitzero"` // of a deleted user; see AddressID
	Node    crm.NodeID   `json:"node,omitempty"`   // of a removed replica, which the backup may lack
	Role    string       `json:"role,omitempty"`   // of a permission, which the backup may lack
	Object  string       `json:"object,omitempty"` // the name of that permission's entity
}

// ID returns the ID of the revocation's record. It is the same in every timeline.
func (v Revocation) ID() crm.RecordID {
	return crm.HashID(sha256.Sum256(fmt.Appendf(nil, "revocation %d %d %d %s %d %s",
		v.Timeline, v.Rev, v.Entity, v.Record, v.Field, v.Element)))
}

// AddressID returns the subject under which [About] finds the deletion of a user with that email address.
func AddressID(email string) crm.RecordID {
	return crm.HashID(sha256.Sum256([]byte("revoked address " + crm.FoldCase(email))))
}

// Subjects returns the value of [crm.RevocationSubjects].
func (v Revocation) Subjects() crm.Value {
	subjects := []string{v.Record.String()}
	if !v.Address.IsZero() {
		subjects = append(subjects, v.Address.String())
	}
	if v.Node != 0 {
		subjects = append(subjects, crm.LostNodeID(v.Node).String())
	}
	return crm.ChoicesValue(slices.Compact(subjects)...)
}

// A Key signs statements with HMAC-SHA-256. All masters have the same one, and no replica has it.
type Key []byte

func (k Key) signature(body string) string {
	mac := hmac.New(sha256.New, k)
	mac.Write([]byte(body))
	return base64.RawStdEncoding.EncodeToString(mac.Sum(nil))
}

// Sign returns the statement of v: the signature, a space, and v as JSON.
func (k Key) Sign(v Revocation) (string, error) {
	body, err := json.Marshal(v)
	return k.signature(string(body)) + " " + string(body), err
}

// Verify returns the revocation in a statement, and whether k signed it.
func (k Key) Verify(statement string) (Revocation, bool) {
	signature, body, _ := strings.Cut(statement, " ")
	if len(k) == 0 || !hmac.Equal([]byte(signature), []byte(k.signature(body))) {
		return Revocation{}, false
	}
	v, err := parse(statement)
	return v, err == nil
}

func parse(statement string) (v Revocation, err error) {
	_, body, _ := strings.Cut(statement, " ")
	err = json.Unmarshal([]byte(body), &v)
	return v, err
}

// IsOptOut reports whether the statement is about an opt-out. It does not verify it.
func IsOptOut(statement string) bool {
	v, err := parse(statement)
	return err == nil && v.OptOut
}

// About returns the revocations that view has for the record with that ID.
func About(view crm.View, subject crm.RecordID) (out []Revocation, _ error) {
	e := view.Schema().EntityByID(crm.EntityRevocation)
	for r, err := range view.Having(e, e.FieldByID(crm.RevocationSubjects), crm.ChoicesValue(subject.String())) {
		if err != nil {
			return nil, err
		}
		v, err := parse(r.Value(crm.RevocationStatement).Str())
		if err != nil {
			return nil, fmt.Errorf("read revocation %s: %w", r.ID, err)
		}
		out = append(out, v)
	}
	return out, nil
}

// StatementsAfter returns the statements of the revocation records that were written after rev, oldest first. With an
// error, it returns those that it could read.
func StatementsAfter(records iter.Seq2[*crm.Record, error], rev crm.Rev) (statements []string, err error) {
	var later []*crm.Record
	for r, readErr := range records {
		if err = readErr; err != nil {
			break
		}
		if r.Stamp.Rev > rev {
			later = append(later, r)
		}
	}
	slices.SortStableFunc(later, func(a, b *crm.Record) int { return cmp.Compare(a.Stamp.Rev, b.Stamp.Rev) })
	for _, r := range later {
		statements = append(statements, r.Value(crm.RevocationStatement).Str())
	}
	return statements, err
}

// Missing returns the statements for which view has no record. It does not verify them.
func Missing(view crm.Finder, statements []string) (missing []string, _ error) {
	for _, statement := range statements {
		v, _ := parse(statement) // a malformed one is missing too
		known, err := view.Record(crm.EntityRevocation, v.ID())
		if err != nil {
			return nil, err
		}
		if known == nil {
			missing = append(missing, statement)
		}
	}
	return missing, nil
}

// BatchSize is the maximum number of statements in one message or edit.
const BatchSize = 200

// Request returns the edit with which a master takes in up to [BatchSize] statements. It omits those that k did not
// sign, so it may have no ops.
func (k Key) Request(statements []string) crm.Request {
	req := crm.Request{Actor: "cluster", Intent: crm.IntentReapplyRevocations}
	for _, statement := range statements {
		if v, ok := k.Verify(statement); ok {
			cells := []crm.Input{{Field: crm.RevocationStatement, Value: crm.TextValue(statement)}}
			req.Ops = append(req.Ops, crm.Op{Kind: crm.OpCreate, Entity: crm.EntityRevocation, Record: v.ID(), Cells: cells})
		}
	}
	return req
}
