package plugin

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	maxPlugins     = 20
	installTimeout = 10 * time.Minute
	checkTimeout   = time.Minute // to load a module that is being installed
)

// checking has an element while a new module is loaded. All organizations of a host share it, because each attempt can
// take all the memory that a module may have.
var checking = make(chan struct{}, 1)

// List returns the plug-ins, sorted by name. A caller who is not an administrator gets only the enabled ones, with the
// actions and panels of the entities that they can see.
func (h *Host) List(rd *app.Reader, _ app.None) (api.Items[api.Plugin], error) {
	items := []api.Plugin{}
	isHidden := func(f api.PluginFeature) bool { return rd.Schema().Entity(f.Entity) == nil }
	for _, p := range installedIn(rd.Reader) {
		item := h.toAPI(p.PluginManifest, p.hash, p.enabled)
		if !h.cfg.Blobs.IsLocal(p.pkg) {
			item.LastError = "this node is still downloading the package"
		}
		if rd.Restricted() {
			if !p.enabled {
				continue
			}
			item.Permissions, item.Hooks, item.LastError = nil, nil, ""
			item.Actions, item.Panels = slices.DeleteFunc(item.Actions, isHidden), slices.DeleteFunc(item.Panels, isHidden)
		}
		items = append(items, item)
	}
	return api.Items[api.Plugin]{Items: items}, nil
}

func (h *Host) toAPI(m api.PluginManifest, hash string, enabled bool) api.Plugin {
	m.Actions, m.Panels = append([]api.PluginFeature{}, m.Actions...), append([]api.PluginFeature{}, m.Panels...)
	out := api.Plugin{PluginManifest: m, Enabled: enabled, SHA256: hash, Engine: string(h.modules.engine)}
	if text, ok := h.lastErrors.Load(hash); ok {
		out.LastError = text.(string)
	}
	return out
}

// InstallInput is the input of Install.
type InstallInput struct {
	DryRun bool      `query:"dry_run" doc:"Only validate the package and return its manifest"`
	Body   io.Reader // the package
}

// Install installs a package, or upgrades the plug-in with its name; a disabled one stays disabled. An invalid package
// changes nothing. If Install is interrupted, the previous version stays active, but new entities and fields may exist.
func (h *Host) Install(ctx context.Context, c *app.Call, in InstallInput) (out api.Plugin, err error) {
	ctx, cancel := context.WithTimeout(ctx, installTimeout)
	defer cancel()
	select {
	case h.installing <- struct{}{}:
		defer func() { <-h.installing }()
	case <-ctx.Done():
		return out, ctx.Err()
	}
	pkg, m, err := readPackage(in.Body)
	if err != nil {
		return out, err
	}
	var old *installed
	var owns []string
	err = c.Read(ctx, func(rd *app.Reader) error {
		if old, _ = find(rd.Reader, m.Name); old == nil && len(installedIn(rd.Reader)) >= maxPlugins {
			return app.Invalid("package", "there are already %d plug-ins, which is the limit; remove one first", maxPlugins)
		}
		err := m.validate(rd.Schema())
		if err == nil {
			owns, err = m.claim(rd.Schema(), installedIn(rd.Reader))
		}
		return inManifest(err)
	})
	out = h.toAPI(m.PluginManifest, hashOf(pkg), old == nil || old.enabled)
	if err != nil {
		return out, err
	}
	module, err := h.modules.acquire(out.SHA256, func() ([]byte, error) { return pkg, nil })
	if err != nil {
		return out, err
	}
	defer func() {
		if err == nil && !in.DryRun || old != nil && old.hash == out.SHA256 {
			h.modules.release(module)
		} else {
			h.modules.releaseAndClose(out.SHA256, module)
		}
	}()
	if err := checkModule(ctx, module); err != nil {
		return out, app.Invalid(moduleFile, "cannot load the module: %v", err)
	}
	if in.DryRun {
		return out, nil
	}
	c.EditLabel = out.SHA256[:16] + " " + m.Name + " " + m.Version
	if len(m.Entities) > 0 {
		if _, err := records.ApplySchema(ctx, c, records.ApplySchemaInput{Body: m.Spec}); err != nil {
			return out, err
		}
	}
	return out, h.save(ctx, c, old, out, owns, pkg)
}

func checkModule(ctx context.Context, m *cachedModule) error {
	select {
	case checking <- struct{}{}:
		defer func() { <-checking }()
	case <-ctx.Done():
		return ctx.Err()
	}
	ctx, cancel := context.WithTimeoutCause(ctx, checkTimeout, errors.New("it exceeded the time limit of "+checkTimeout.String()))
	defer cancel()
	return m.Check(ctx)
}

func readPackage(r io.Reader) (pkg []byte, m manifest, err error) {
	var archive, text bytes.Buffer
	if err = copyAtMost(&archive, r, "package", MaxPackage); err != nil {
		return nil, m, err
	}
	pkg = archive.Bytes()
	if err = unpack(&text, pkg, manifestFile, maxManifest); err == nil {
		m, err = parseManifest(text.Bytes())
	}
	return pkg, m, err
}

// save stores a package, and then switches to it in one edit. old is nil for a new plug-in.
func (h *Host) save(ctx context.Context, c *app.Call, old *installed, p api.Plugin, owns []string, pkg []byte) error {
	manifestJSON, err := json.Marshal(storedManifest{p.PluginManifest, owns})
	if err != nil {
		return err
	}
	id := c.App.NewID()
	if old != nil {
		id = old.record.ID
	}
	defer h.cfg.Blobs.Hold(id)()
	content, err := h.cfg.Blobs.Put(ctx, id, bytes.NewReader(pkg))
	if err == nil {
		err = h.cfg.Blobs.Replicate(ctx, content)
	}
	if err != nil {
		return err
	}
	v := queue.Values{crm.PluginManifest: crm.TextValue(string(manifestJSON)), crm.PluginHash: crm.TextValue(content.Hash()),
		crm.PluginSize: crm.IntegerValue(content.Size)}
	return queue.Edit(ctx, c, "plugin.install", func(rd *store.Reader, req *crm.Request) error {
		switch current, _ := find(rd, p.Name); {
		case current != nil && current.record.ID == id:
			queue.Update(rd, req, current.record, v)
		case current == nil && old == nil:
			v[crm.PluginName], v[crm.PluginEnabled] = crm.TextValue(p.Name), crm.BoolValue(true)
			req.Ops = append(req.Ops, v.Op(crm.OpCreate, crm.EntityPlugin, id))
		default:
			return &crm.Error{Code: crm.CodeConflict, Item: p.Name, Message: "someone else installed or removed the plug-in at the same time; try again"}
		}
		return nil
	})
}

// ByName is the input of a use case about one plug-in.
type ByName struct {
	Name string `path:"name" doc:"Name of the plug-in"`
}

// UpdateInput is the input of Update.
type UpdateInput struct {
	ByName
	Body api.PluginChange
}

// Update enables or disables a plug-in, without running it.
func (h *Host) Update(ctx context.Context, c *app.Call, in UpdateInput) (out api.Plugin, err error) {
	if in.Body.Enabled == nil {
		return out, app.Invalid("enabled", "must be true or false")
	}
	enabled, intent := *in.Body.Enabled, "plugin.disable"
	if c.EditLabel = in.Name; enabled {
		intent = "plugin.enable"
	}
	err = queue.Edit(ctx, c, intent, func(rd *store.Reader, req *crm.Request) error {
		p, err := find(rd, in.Name)
		if err == nil {
			queue.Update(rd, req, p.record, queue.Values{crm.PluginEnabled: crm.BoolValue(enabled)})
			out = h.toAPI(p.PluginManifest, p.hash, enabled)
		}
		return err
	})
	return out, err
}

// Remove removes a plug-in, without running it. Its entities, fields and records are kept.
func (h *Host) Remove(ctx context.Context, c *app.Call, in ByName) (app.None, error) {
	c.EditLabel = in.Name
	return app.None{}, queue.Edit(ctx, c, "plugin.remove", func(rd *store.Reader, req *crm.Request) error {
		p, err := find(rd, in.Name)
		if err != nil {
			return err
		}
		req.Ops = []crm.Op{{Kind: crm.OpDelete, Entity: crm.EntityPlugin, Record: p.record.ID, BaseVersion: rd.Version(p.record)}}
		req.Guards = []crm.Guard{{
			Kind:   crm.GuardEquals,
			Entity: crm.EntityPlugin,
			Record: p.record.ID,
			Field:  crm.PluginHash,
			Value:  p.record.Value(crm.PluginHash),
		}}
		return nil
	})
}
