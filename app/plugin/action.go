package plugin

import (
	"context"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// findFeature returns the enabled plug-in if it has the feature for e. kind is "action" or "panel".
func findFeature(rd *store.Reader, plugin, kind, name string, e *crm.Entity) (*installed, error) {
	p, err := find(rd, plugin)
	if err != nil {
		return nil, err
	}
	switch {
	case !p.enabled:
		return nil, &crm.Error{Code: crm.CodeNotFound, Item: plugin, Message: "the plug-in is disabled; ask an administrator to enable it"}
	case !p.hasFeature(kind, name, e):
		message := "the plug-in " + plugin + " has no such " + kind + " for " + e.Name +
			"; run `tradepost plugin list " + plugin + "`"
		return nil, &crm.Error{Code: crm.CodeNotFound, Item: app.Truncate(name), Message: message}
	}
	return p, nil
}

func (p *installed) hasFeature(kind, name string, e *crm.Entity) bool {
	features := p.Actions
	if kind == "panel" {
		features = p.Panels
	}
	return slices.ContainsFunc(features, func(f api.PluginFeature) bool { return f.Name == name && f.Entity == e.Name })
}

// versionWith returns the version of p that runs a feature. A new feature is unavailable until its package arrives.
func (h *Host) versionWith(ctx context.Context, p *installed, kind, name string, e *crm.Entity) *installed {
	if v := h.awaitVersion(ctx, p); v != nil && v.enabled && v.hasFeature(kind, name, e) {
		return v
	}
	return p
}

// CheckAction returns a crm.CodeNotFound error unless the plug-in is enabled and has the action for records of e.
func (*Host) CheckAction(rd *store.Reader, plugin, action string, e *crm.Entity) error {
	_, err := findFeature(rd, plugin, "action", action, e)
	return err
}

// ActionOps runs a record action and returns its ops, which may be none, without committing them. They are checked
// against the manifest and the permissions of rd. Besides the errors of [Host.CheckAction] and of permissions, it returns
// api.CodePluginRejected and api.CodePluginFailed.
func (h *Host) ActionOps(ctx context.Context, rd *store.Reader, actor, plugin, action string, e *crm.Entity, r *crm.Record) ([]crm.Op, error) {
	p, err := findFeature(rd, plugin, "action", action, e)
	if err != nil {
		return nil, err
	}
	c := call{draft: newDraft(rd, actor), host: h, plugin: h.versionWith(ctx, p, "action", action, e)}
	if _, err := c.run(ctx, "action:"+action, "action", r, nil); err != nil {
		return nil, err
	}
	return c.ops, nil
}

// ActionInput is the input of RunAction.
type ActionInput struct {
	ByName
	Action string `path:"action" doc:"Name of the action"`
	app.Ref
}

// RunAction runs a record action, commits its changes as one edit, and returns the record. If there are no changes, the
// error has api.CodePluginRejected.
func (h *Host) RunAction(ctx context.Context, c *app.Call, in ActionInput) (app.Written, error) {
	c.EditLabel = in.Name + " " + in.Action
	return c.WriteOne(ctx, func(rd *app.Reader, ed *app.Edit) error {
		e, r, err := app.LiveRecord(rd.Reader, in.Entity, in.ID)
		if err != nil {
			return err
		}
		ed.Intent = "plugin.action"
		ed.AddToResult(e, r.ID)
		if ed.Ops, err = h.ActionOps(ctx, rd.Reader, c.Actor, in.Name, in.Action, e, r); err == nil && len(ed.Ops) == 0 {
			err = &crm.Error{Code: api.CodePluginRejected, Message: "the action found nothing to change"}
		}
		return err
	})
}

// PanelInput is the input of Panel.
type PanelInput struct {
	ByName
	Panel string `path:"panel" doc:"Name of the panel"`
	app.Ref
}

// Panel returns the rows of a panel. The audit log lists every record that the plug-in read for it.
func (h *Host) Panel(ctx context.Context, c *app.Call, in PanelInput) (api.Items[api.PanelRow], error) {
	return app.Query(ctx, c, func(rd *app.Reader) (out api.Items[api.PanelRow], err error) {
		e, r, err := app.LiveRecord(rd.Reader, in.Entity, in.ID)
		if err != nil {
			return out, err
		}
		p, err := findFeature(rd.Reader, in.Name, "panel", in.Panel, e)
		if err != nil {
			return out, err
		}
		p = h.versionWith(ctx, p, "panel", in.Panel, e)
		disclose := func(entity string, id crm.RecordID) { rd.Disclose(entity, id) }
		out.Items, err = call{draft: newDraft(rd.Reader, c.Actor), host: h, plugin: p, onRead: disclose}.run(ctx, "panel:"+in.Panel, "panel", r, nil)
		return out, err
	})
}
