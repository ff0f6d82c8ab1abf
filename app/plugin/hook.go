package plugin

import (
	"context"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	editTimeout = time.Minute // for all hooks of an edit, which may be a batch of an import
	maxDepth    = 5           // rounds in which the writes of hooks trigger further hooks
)

// exemptIntents lists the edits for which no hook runs. A caller cannot choose an intent.
var exemptIntents = []string{
	"undo", "mass.undo", // they also revert what hooks did, unlike the undo of an import
	crm.IntentRecover, crm.IntentRecoverImport, // they repeat an edit that already has the output of the hooks
	crm.IntentErase, "retention", // a plug-in must not prevent an erasure or copy its data
}

func isExempt(c app.Caller, intent string) bool {
	return c.Actor == app.ClusterActor || c.Channel == app.SignIn || c.ErasurePlanned ||
		crm.IsApplyIntent(intent) || slices.Contains(exemptIntents, intent)
}

// BeforeWrite is the [app.Hook] that runs the enabled plug-ins, in the order of their names. Each runs at most once per
// record, including the records that hooks write. If one cannot run, the edit fails.
func (h *Host) BeforeWrite(ctx context.Context, c app.Caller, rd *store.Reader, req *crm.Request) error {
	if isExempt(c, req.Intent) {
		return nil
	}
	var plugins []*installed
	schema := rd.FullSchema()
	for _, p := range installedIn(rd) {
		if p.mayHook(schema, req.Ops) {
			p = h.awaitVersion(ctx, p)
		} else {
			p = h.versionToRun(p)
		}
		if p != nil {
			plugins = append(plugins, p)
		}
	}
	if !slices.ContainsFunc(plugins, func(p *installed) bool { return p.mayHook(schema, req.Ops) }) {
		return nil
	}
	ctx, cancel := context.WithTimeoutCause(ctx, editTimeout, failuref("the hooks of this edit exceeded the time limit of %v", editTimeout))
	defer cancel()
	d := newDraft(rd, c.Actor)
	for _, op := range req.Ops {
		if err := d.add(op); err != nil {
			return err
		}
	}
	type run struct {
		*installed
		*change
	}
	done := map[run]bool{}
	for depth, ran := 0, true; ran; depth++ {
		ran = false
		for _, p := range plugins {
			for _, ch := range d.changes {
				e := schema.EntityByID(ch.after.Entity)
				if done[run{p, ch}] || !p.hooks(e, ch) {
					continue
				}
				if depth == maxDepth {
					return h.report(p, failuref("its hook was triggered by a chain of %d hooks, which is the limit", maxDepth))
				}
				done[run{p, ch}], ran = true, true
				if _, err := (call{draft: d, host: h, plugin: p}).run(ctx, "hook:"+e.Name, ch.event(), ch.after, ch.before); err != nil {
					return err
				}
			}
		}
	}
	req.Ops = d.ops
	return nil
}

// mayHook reports whether p has a hook on an entity of the ops. It reads no records.
func (p *installed) mayHook(s *crm.Schema, ops []crm.Op) bool {
	return p.enabled && slices.ContainsFunc(p.Hooks, func(h api.PluginHook) bool {
		e := s.Entity(h.Entity)
		return e != nil && slices.ContainsFunc(ops, func(op crm.Op) bool { return op.Entity == e.ID })
	})
}

// hooks reports whether a hook of p applies to a change of a record of e.
func (p *installed) hooks(e *crm.Entity, c *change) bool {
	event := c.event()
	isWritten := func(name string) bool { f := e.Field(name); return f != nil && slices.Contains(c.written, f.ID) }
	return p.enabled && slices.ContainsFunc(p.Hooks, func(h api.PluginHook) bool {
		switch {
		case h.Entity != e.Name:
			return false
		case event == "delete" || event == "restore":
			if slices.Contains(h.Events, event) {
				return true
			}
			// Otherwise an edit could avoid an update hook by also deleting or restoring the record.
			if !slices.Contains(h.Events, "update") || !slices.ContainsFunc(c.written, func(f crm.FieldID) bool { return f >= crm.FirstField }) {
				return false
			}
		case !slices.Contains(h.Events, event):
			return false
		}
		return len(h.Fields) == 0 || slices.ContainsFunc(h.Fields, isWritten)
	})
}
