package decide

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// newReview starts a review item about the record subject, which may be nil. Its id is derived from the
// mutation and the op's index, so every master creates the same item.
func (d *decider) newReview(kind string, opIndex int, subject *crm.Record) *crm.Record {
	n := &crm.Record{Entity: crm.EntityReview, Stamp: d.stamp, Schema: d.Schema().Version, Entered: d.env.Rev, Territory: d.env.Home}
	n.ID = d.reviewID(opIndex)
	d.setField(n, crm.FieldCreatedAt, crm.InstantMillis(d.env.HLC.Millis()))
	d.setField(n, crm.FieldCreatedBy, crm.TextValue(d.m.Actor))
	d.setField(n, crm.ReviewKind, crm.ChoiceValue(kind))
	d.setField(n, crm.ReviewStatus, crm.ChoiceValue("open"))
	d.setField(n, crm.ReviewNode, crm.IntegerValue(int64(d.m.Node)))
	d.setField(n, crm.ReviewSeq, crm.IntegerValue(int64(d.m.Seq)))
	d.setField(n, crm.ReviewActor, crm.TextValue(d.m.Actor))
	d.setField(n, crm.ReviewIntent, crm.TextValue(d.m.Intent))
	d.reviews, d.reviewSubjects = append(d.reviews, n), append(d.reviewSubjects, subject)
	return n
}

// placeReviews gives each review item the final root and territory of its record, so that a replica holds
// either both or neither.
func (d *decider) placeReviews() {
	for i, n := range d.reviews {
		r := d.reviewSubjects[i]
		if r == nil {
			continue
		}
		if w := d.working[r.Ref()]; w != nil {
			r = w
		}
		n.Root, n.Territory = r.Root, r.Territory
		if r.Territory == crm.Shared && d.env.Home != 0 && d.Schema().EntityByID(r.Entity).Home != crm.HomeShared {
			n.Territory = d.env.Home
		}
		d.setField(n, crm.ReviewAccount, crm.LinkValue(r.Root))
	}
}

// reviewID hashes the mutation's node and seq, the op's index and the number of review items so far.
func (d *decider) reviewID(opIndex int) crm.RecordID {
	b := []byte("tradepost review v1")
	for _, n := range []uint64{uint64(d.m.Node), uint64(d.m.Seq), uint64(int64(opIndex)), uint64(len(d.reviews))} {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	return crm.HashID(sha256.Sum256(b))
}

func (d *decider) newFieldReview(kind string, i int, e *crm.Entity, r *crm.Record, f *crm.Field, op *crm.Op) *crm.Record {
	n := d.newReview(kind, i, r)
	d.setSubject(n, op)
	d.setField(n, crm.ReviewField, crm.TextValue(f.Name))
	return n
}

// setSubject stores the op's entity and record id in the review item n.
func (d *decider) setSubject(n *crm.Record, op *crm.Op) {
	if e := d.Schema().EntityByID(op.Entity); e != nil {
		d.setField(n, crm.ReviewEntity, crm.TextValue(e.Name))
	}
	d.setField(n, crm.ReviewRecord, crm.TextValue(op.Record.String()))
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

func opsValue(s *crm.Schema, ops []crm.Op) crm.Value {
	b, err := json.Marshal(crm.FormatOps(s, ops))
	if err != nil {
		panic("crm: cannot encode ops: " + err.Error())
	}
	return crm.TextValue(unescapeHTML.Replace(string(b)))
}

// completeReview sets the code, message and conflicting values of the review item n. If n is about a
// parked edit, it also raises the mutation's outcome to Parked.
func (d *decider) completeReview(n *crm.Record, code crm.Code, message string, kept, lost crm.Value) {
	d.setField(n, crm.ReviewCode, crm.TextValue(string(code)))
	d.setField(n, crm.ReviewMessage, crm.TextValue(message))
	d.setField(n, crm.ReviewKept, kept)
	d.setField(n, crm.ReviewLost, lost)
	d.reviewBytes += len(message) + kept.Len() + lost.Len()
	if n.Value(crm.ReviewKind).Str() == "parked" {
		d.raiseOutcome(crm.Parked, code, message)
	}
}

// raiseOutcome keeps the most severe outcome, with the first reason given for it.
func (d *decider) raiseOutcome(k crm.OutcomeKind, code crm.Code, message string) {
	if k > d.outcome.Kind {
		d.outcome = crm.Outcome{Kind: k, Code: code, Message: message}
	}
}

// checkReviewBytes limits the total size of review items. It runs before each value is set, because even a
// tiny edit can conflict with a large value, and the review item stores both.
func (d *decider) checkReviewBytes() error {
	if d.reviewBytes <= crm.MaxReviewBytes {
		return nil
	}
	return reject(crm.CodeTooLarge, fmt.Sprintf("edit %d", d.m.Seq),
		"it conflicts with too many other edits; reload the records and split it into smaller edits")
}
