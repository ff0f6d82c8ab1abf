package decide

import (
	"encoding/json"
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Collision describes records that break an invariant after the mutation is applied.
type Collision struct {
	Invariant string        // name of the invariant, such as "credit_within_invoice"
	Subject   *crm.Record   // the record that the invariant is about
	Related   []*crm.Record // the other records involved
	Refusal   string        // error message for an author who can still correct the edit: why, and what to do
	Message   string        // message of the review item: what happened
	Remedies  []Remedy
}

// A Remedy is an edit that resolves a collision.
type Remedy struct {
	Action string      // what it does to Record, such as "void" or "restore"
	Record *crm.Record // Subject or one of Related
	Ops    []crm.Op
}

// Collide reports that the mutation breaks an invariant that spans records.
//
// A node refuses a new edit that breaks one; see [crm.Decision.TrialErr]. An edit that a branch has already
// acknowledged records a real event, such as a shipment, so it is applied and a review item reports the
// collision. There is at most one open item per invariant and subject. A later collision updates that item.
func (dr *Draft) Collide(c Collision) error { return dr.d.collide(c) }

// Hold returns the error that aborts the mutation because it would change the issued document r. A node
// refuses such an edit. If a branch has already acknowledged it, the whole mutation is parked for review,
// and the review item offers the remedies.
func (dr *Draft) Hold(r *crm.Record, why string, remedies ...Remedy) error {
	e := dr.Schema().EntityByID(r.Entity)
	return &rejection{reason: crm.Error{Code: crm.CodeIssued, Item: e.Name, Message: why}, record: r, held: !dr.AtMaster(), remedies: remedies}
}

func (rl *reviewList) collide(c Collision) error {
	e := rl.Schema().EntityByID(c.Subject.Entity)
	refusal := crm.Error{Code: crm.CodeInvariant, Item: e.Name, Message: c.Refusal}
	if rl.env.AtMaster { // the author is still waiting for the outcome
		return &rejection{reason: refusal, record: c.Subject}
	}
	if rl.violation == nil {
		rl.violation = &refusal
	}
	item, err := rl.openCollision(c)
	if err != nil {
		return err
	}
	if item == nil {
		item = rl.newReview(crm.KindCollision, -1, c.Subject)
		rl.setSubject(item, &crm.Op{Entity: e.ID, Record: c.Subject.ID})
		rl.setField(item, crm.ReviewCode, crm.TextValue(string(crm.CodeInvariant)))
		rl.setField(item, crm.ReviewInvariant, crm.TextValue(c.Invariant))
	}
	rl.describeCollision(item, c)
	rl.raiseOutcome(crm.Merged, crm.CodeInvariant, c.Message)
	return nil
}

// describeCollision stores the related records, message and remedies of c in its review item.
func (rl *reviewList) describeCollision(item *crm.Record, c Collision) {
	related := make([]string, len(c.Related))
	for i, r := range c.Related {
		related[i] = crm.SubjectRef(rl.Schema().EntityByID(r.Entity), r.ID)
	}
	if len(related) > 0 {
		rl.put(item, crm.ReviewRelated, crm.ChoicesValue(related...))
	}
	rl.put(item, crm.ReviewMessage, crm.TextValue(c.Message))
	rl.put(item, crm.ReviewRemedies, remediesValue(rl.Schema(), c.Remedies))
}

// openCollision returns a writable copy of the open review item for c's invariant and subject, or nil if
// there is none.
func (rl *reviewList) openCollision(c Collision) (*crm.Record, error) {
	subject := crm.SubjectRef(rl.Schema().EntityByID(c.Subject.Entity), c.Subject.ID)
	matches := func(item *crm.Record) bool {
		return item.Value(crm.ReviewInvariant).Str() == c.Invariant && subjectRefOf(item) == subject && item.Value(crm.ReviewStatus).Str() == "open"
	}
	for _, item := range rl.reviews {
		if matches(item) {
			return item, nil
		}
	}
	for item, err := range crm.RepairableReviews(rl.View, c.Subject.Ref()) {
		if err != nil {
			return nil, err
		}
		if w := rl.working[item.Ref()]; w != nil {
			item = w
		}
		if matches(item) {
			return rl.edit(item), nil
		}
	}
	return nil, nil
}

// remediesValue returns the remedies as JSON, or Null if there are none.
func remediesValue(s *crm.Schema, remedies []Remedy) crm.Value {
	if len(remedies) == 0 {
		return crm.Value{}
	}
	out := make([]crm.Remedy, len(remedies))
	for i, r := range remedies {
		out[i] = crm.Remedy{Action: r.Action, Entity: s.EntityByID(r.Record.Entity).Name, Record: r.Record.ID.String(), Ops: crm.FormatOps(s, r.Ops)}
	}
	b, err := json.Marshal(out)
	if err != nil {
		panic(fmt.Sprintf("crm: cannot encode remedies: %v", err))
	}
	return crm.TextValue(string(b))
}
