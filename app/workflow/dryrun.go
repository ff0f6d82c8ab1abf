package workflow

import (
	"cmp"
	"context"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// DryRun returns what a definition would do to a record, without waits and with every approval granted. Each step sees
// the changes of the earlier ones and is validated like a real edit. Nothing is saved or sent.
func (e *Engine) DryRun(ctx context.Context, c *app.Call, in api.WorkflowDryRun) (out api.WorkflowDryRunResult, err error) {
	d, err := definitionOf(in.WorkflowSource)
	id, idErr := app.ParseID("record", in.Record)
	if err = cmp.Or(err, idErr); err != nil {
		return out, err
	}
	sim := simulation{call: c, plugins: e.Plugins, run: c.App.NewID(), state: runState{Step: firstStep}}
	err = queue.Read(ctx, c, func(rd *store.Reader) error {
		w, p, err := e.validate(c, rd, d)
		if err != nil {
			return err
		}
		if sim.program = p; w.Record != nil {
			sim.workflow = w.ID
		}
		if _, sim.record, err = app.LiveRecord(rd, p.Entity, id); err != nil {
			return err
		}
		c.Disclose(p.Entity, sim.record.ID)
		s := p.scope(rd, sim.record, c.App.Now())
		history, historyErr := rd.History(sim.record)
		if len(history) > 0 {
			s.was = sim.record.BeforeLastChange(history[0])
		}
		out.Matches, err = p.appliesTo(s)
		return cmp.Or(err, historyErr)
	})
	for err == nil && sim.state.Step != "" {
		preview, stepErr := sim.next(ctx)
		if stepErr != nil {
			preview.Error, sim.state.Step = describeError(stepErr), ""
		}
		out.Steps = append(out.Steps, preview)
	}
	return out, err
}

// A simulation is the state of a dry run.
type simulation struct {
	*program
	call          *app.Call
	plugins       Plugins
	workflow, run crm.RecordID
	record        *crm.Record   // after the steps so far
	written       []*crm.Record // likewise, all that they changed
	ops           []crm.Op      // of the steps so far
	state         runState
}

func (sim *simulation) next(ctx context.Context) (out api.WorkflowStepPreview, err error) {
	a, s := sim.call.App, sim.steps[sim.state.Step]
	var req crm.Request
	err = queue.Read(ctx, sim.call, func(rd *store.Reader) error {
		rd = rd.WithRecords(sim.written)
		x := execution{
			scope:    sim.scope(rd, sim.record, a.Now()),
			req:      &req,
			program:  sim.program,
			workflow: sim.workflow,
			run:      sim.run,
			state:    &sim.state,
			step:     s,
		}
		x.audit, x.dryRun = sim.call, true
		_, stepErr := x.execute(ctx, sim.plugins)
		preview, err := previewOf(&x)
		out = preview
		return cmp.Or(stepErr, err)
	})
	if err != nil {
		return out, err
	}
	if sim.state.Approval != nil {
		sim.state.complete(s, resultApproved, a.Now())
	}
	out.Result = sim.state.Log[len(sim.state.Log)-1].Result
	if req.Ops = slices.DeleteFunc(req.Ops, func(op crm.Op) bool { return op.Entity.IsSystem() }); len(req.Ops) == 0 {
		return out, nil
	}
	sim.ops = append(sim.ops, req.Ops...)
	decision, err := a.Try(ctx, sim.caller(), app.Local, func(_ *store.Reader, req *crm.Request) error {
		req.Intent, req.Ops = "workflow."+s.Type, sim.ops
		return nil
	})
	sim.written = decision.Writes
	if i := slices.IndexFunc(decision.Writes, func(r *crm.Record) bool { return r.Ref() == sim.record.Ref() }); i >= 0 {
		sim.record = decision.Writes[i]
	}
	return out, err
}

func previewOf(x *execution) (out api.WorkflowStepPreview, err error) {
	s := x.step.WorkflowStep
	s.Subject, s.Body, s.Set, s.To, s.Then, s.Else = x.subject, x.body, map[string]string{}, nil, nil, nil
	for _, a := range x.step.set {
		if s.Set[a.field.Name], err = x.display(a.field, x.values[a.field.ID]); err != nil {
			return out, err
		}
	}
	for _, r := range x.to {
		s.To = append(s.To, r.address)
	}
	return api.WorkflowStepPreview{Path: x.step.path, Step: s}, nil
}
