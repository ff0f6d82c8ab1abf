package derive

import (
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

// SalesPipeline is the name of the pipeline of an opportunity that names none.
const SalesPipeline = "Sales"

// advance notes each move of an opportunity from one stage to another, and has it take
// over what the stage says of its chances.
func advance(d *decide.Draft) error {
	for was, now := range d.Changes() {
		e := entityOf(d, now)
		if e.name() != "opportunity" || now.Deleted || e.value(now, "stage").IsNull() {
			continue
		}
		moved := was == nil || !e.value(was, "stage").Equal(e.value(now, "stage"))
		if moved && was != nil && !e.value(was, "stage").IsNull() {
			if err := e.noteMove(d, was, now); err != nil {
				return err
			}
		}
		if moved || e.differs(was, now, []string{"pipeline", "probability", "forecast_category"}) {
			if err := e.takeChances(d, now); err != nil {
				return err
			}
		}
	}
	return nil
}

// noteMove makes the record of a move. How long the opportunity stood where it was is
// told by the times at which people moved it, whenever those moves were decided.
func (e entity) noteMove(d *decide.Draft, was, now *crm.Record) error {
	change := e.of(d, "stage_change")
	if !change.isPartOf("opportunity") {
		return nil
	}
	cells := []crm.Input{{Field: change.Field(change.Parent).ID, Value: crm.LinkValue(now.ID)}}
	tell := func(name string, v crm.Value) {
		if f := change.field(name); f != nil && f.Check(v) == nil {
			cells = append(cells, crm.Input{Field: f.ID, Value: v})
		}
	}
	since := was.Cell(e.Field("stage").ID).Stamp.HLC
	tell("from_stage", crm.TextValue(e.value(was, "stage").Str()))
	tell("stayed_seconds", crm.IntegerValue(max(0, d.Now().Millis()-since.Millis())/1000))
	tell("to_stage", crm.TextValue(e.value(now, "stage").Str()))
	tell("amount", e.value(now, "amount"))
	return d.Create(change.Entity, d.NewID(now.ID, "stage"), cells...)
}

// takeChances sets probability and forecast category to those of the stage. What
// somebody has entered stands while the opportunity is open.
func (e entity) takeChances(d *decide.Draft, r *crm.Record) error {
	stage := e.of(d, "stage")
	at, err := e.stageOf(d, r)
	if at == nil || err != nil {
		return err
	}
	closed := stage.value(at, "result").Str() != "open"
	for _, name := range []string{"probability", "forecast_category"} {
		if v := stage.value(at, name); !v.IsNull() && (closed || !e.entered(r, name)) {
			e.put(d, r, name, v)
		}
	}
	return nil
}

// stageOf returns the record of the stage that the opportunity is in, nil if its
// pipeline has none of that name.
func (e entity) stageOf(d *decide.Draft, r *crm.Record) (*crm.Record, error) {
	pipeline, stage := e.of(d, "pipeline"), e.of(d, "stage")
	name := pipeline.field("name")
	if name == nil || !name.Unique || !stage.isPartOf("pipeline") {
		return nil, nil
	}
	called := e.value(r, "pipeline")
	if called.IsNull() {
		called = crm.TextValue(SalesPipeline)
	}
	p, err := d.Lookup(pipeline.Entity, name, called)
	if p == nil || err != nil {
		return nil, err
	}
	for s, err := range pipeline.children(d, p.ID, "stage") {
		if err != nil || crm.FoldText(stage.value(s, "name").Str()) == crm.FoldText(e.value(r, "stage").Str()) {
			return s, err
		}
	}
	return nil, nil
}
