package decide

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// A reviewList collects the review items of a decision, and the outcome that they imply.
type reviewList struct {
	*workspace
	reviews        []*crm.Record
	reviewSubjects []*crm.Record // the record that each review item is about; nil: none
	reviewBytes    int           // total bytes of their values
	violation      *crm.Error    // see Decision.Violation
	outcome        crm.Outcome
}

// newReview starts a review item about the record subject, which may be nil. Its id is derived from the
// mutation and the op's index, so every master creates the same item.
func (rl *reviewList) newReview(kind string, opIndex int, subject *crm.Record) *crm.Record {
	n := &crm.Record{Entity: crm.EntityReview, Stamp: rl.stamp, Schema: rl.Schema().Version, Entered: rl.env.Rev, Territory: rl.env.Home}
	n.ID = rl.reviewID(opIndex)
	rl.setField(n, crm.FieldCreatedAt, crm.InstantMillis(rl.env.HLC.Millis()))
	rl.setField(n, crm.FieldCreatedBy, crm.TextValue(rl.m.Actor))
	rl.setField(n, crm.ReviewKind, crm.ChoiceValue(kind))
	rl.setField(n, crm.ReviewStatus, crm.ChoiceValue("open"))
	rl.setField(n, crm.ReviewNode, crm.IntegerValue(int64(rl.m.Node)))
	rl.setField(n, crm.ReviewSeq, crm.IntegerValue(int64(rl.m.Seq)))
	rl.setField(n, crm.ReviewActor, crm.TextValue(rl.m.Actor))
	rl.setField(n, crm.ReviewIntent, crm.TextValue(rl.m.Intent))
	rl.reviews, rl.reviewSubjects = append(rl.reviews, n), append(rl.reviewSubjects, subject)
	return n
}

// setLoser attributes a review item to the edit that lost the conflict.
func (rl *reviewList) setLoser(item *crm.Record, lost crm.Stamp) {
	rl.setField(item, crm.ReviewActor, crm.TextValue(lost.Actor))
	rl.setField(item, crm.ReviewNode, crm.IntegerValue(int64(lost.Node)))
	rl.setField(item, crm.ReviewSeq, crm.IntegerValue(int64(lost.Seq)))
}

// placeReviews gives each review item the final root and territory of its record, so that a replica holds
// either both or neither.
func (rl *reviewList) placeReviews() {
	for i, n := range rl.reviews {
		rl.markRepairable(n)
		r := rl.reviewSubjects[i]
		if r == nil {
			continue
		}
		if w := rl.working[r.Ref()]; w != nil {
			r = w
		}
		n.Root, n.Territory = r.Root, r.Territory
		if r.Territory == crm.Shared && rl.env.Home != 0 && rl.Schema().EntityByID(r.Entity).Home != crm.HomeShared {
			n.Territory = rl.env.Home
		}
		rl.setField(n, crm.ReviewAccount, crm.LinkValue(r.Root))
	}
}

// reviewID hashes the mutation's node and seq, the op's index and the number of review items so far.
func (rl *reviewList) reviewID(opIndex int) crm.RecordID {
	b := []byte("tradepost review v1")
	for _, n := range []uint64{uint64(rl.m.Node), uint64(rl.m.Seq), uint64(int64(opIndex)), uint64(len(rl.reviews))} {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	return crm.HashID(sha256.Sum256(b))
}

func (rl *reviewList) newFieldReview(kind string, i int, e *crm.Entity, r *crm.Record, f *crm.Field, op *crm.Op) *crm.Record {
	n := rl.newReview(kind, i, r)
	rl.setSubject(n, op)
	rl.setField(n, crm.ReviewField, crm.TextValue(f.Name))
	return n
}

// setSubject stores the op's entity and record id in the review item n.
func (rl *reviewList) setSubject(n *crm.Record, op *crm.Op) {
	if e := rl.Schema().EntityByID(op.Entity); e != nil {
		rl.setField(n, crm.ReviewEntity, crm.TextValue(e.Name))
	} else if lost := crm.DefinitionName(rl.m.Definitions, op.Entity, 0); lost != "" {
		rl.setField(n, crm.ReviewEntity, crm.TextValue(lost))
	}
	rl.setField(n, crm.ReviewRecord, crm.TextValue(op.Record.String()))
}

// unescapeHTML undoes the escapes with which encoding/json makes markup up to six times longer. A review item then has
// room for two texts of crm.MaxLongText bytes.
var unescapeHTML = strings.NewReplacer(`\\`, `\\`, `\u003c`, "<", `\u003e`, ">", `\u0026`, "&")

func conflictSide(f *crm.Field, v crm.Value, s crm.Stamp) crm.Value {
	raw, err := f.Display(v).MarshalJSON()
	if err != nil {
		panic("crm: cannot encode value: " + err.Error())
	}
	x := crm.Side{Value: raw, Actor: s.Actor, Node: s.Node}
	if s.HLC != 0 {
		at := s.HLC.Time()
		x.At = &at
	}
	b, err := json.Marshal(x)
	if err != nil {
		panic("crm: cannot encode conflict side: " + err.Error())
	}
	return crm.TextValue(unescapeHTML.Replace(string(b)))
}

func opsValue(s *crm.Schema, ops []crm.Op, lost ...crm.Definition) crm.Value {
	b, err := json.Marshal(crm.FormatOps(s, ops, lost...))
	if err != nil {
		panic("crm: cannot encode ops: " + err.Error())
	}
	return crm.TextValue(unescapeHTML.Replace(string(b)))
}

// completeReview sets the code, message and conflicting values of the review item n. If n is about a
// parked edit, it also raises the mutation's outcome to Parked.
func (rl *reviewList) completeReview(n *crm.Record, code crm.Code, message string, kept, lost crm.Value) {
	rl.setField(n, crm.ReviewCode, crm.TextValue(string(code)))
	rl.setField(n, crm.ReviewMessage, crm.TextValue(message))
	rl.setField(n, crm.ReviewKept, kept)
	rl.setField(n, crm.ReviewLost, lost)
	if !lost.IsNull() && (code == crm.CodeConflict || code == crm.CodeTransition) {
		rl.joinDispute(n, crm.DisputeField)
	}
	rl.reviewBytes += len(message) + kept.Len() + lost.Len()
	if n.Value(crm.ReviewKind).Str() == "parked" {
		rl.raiseOutcome(crm.Parked, code, message)
	}
}

// raiseOutcome keeps the most severe outcome, with the first reason given for it.
func (rl *reviewList) raiseOutcome(k crm.OutcomeKind, code crm.Code, message string) {
	if k > rl.outcome.Kind {
		rl.outcome = crm.Outcome{Kind: k, Code: code, Message: message}
	}
}

// checkReviewBytes limits the total size of review items. It runs before each value is set, because even a
// tiny edit can conflict with a large value, and the review item stores both.
func (rl *reviewList) checkReviewBytes() error {
	if rl.reviewBytes <= crm.MaxReviewBytes {
		return nil
	}
	return reject(crm.CodeTooLarge, fmt.Sprintf("edit %d", rl.m.Seq),
		"it conflicts with too many other edits; reload the records and split it into smaller edits")
}
