// Package plugin installs WebAssembly plug-ins, and runs their hooks, record actions and panels at the node that serves
// the request. See docs/api/plugins.md and docs/internals/design/0041-plug-ins.md.
package plugin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/plugin/sandbox"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/internal/concurrency"
	"github.com/tradepost-crm/tradepost/internal/meter"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/blobsync"
)

// preloadInterval is how often a node looks for modules to compile. A subscription would add work to every edit.
const preloadInterval = time.Second

// maxHostedMemory limits the processes of all plug-ins of a hosted organization, in bytes.
const maxHostedMemory = 300 << 20

// Config holds the dependencies of a Host. Versions, Interpret and Hosted are optional.
type Config struct {
	Node      app.Node // only read
	Blobs     *blobsync.Replicator
	Versions  *Versions // nil at a master, which runs only the version in the record
	Interpret bool      // use the interpreter even if the compiler is available
	Hosted    bool      // other organizations share the machine, so maxHostedMemory applies
	Logger    *slog.Logger
	Now       func() time.Time
	Rand      io.Reader
}

// A Host runs the plug-ins of one node. It is safe for concurrent use.
type Host struct {
	cfg        Config
	modules    moduleCache
	installing chan struct{}   // has an element during Install
	lastErrors concurrency.Map // string by package hash
	delayed    concurrency.Map // has the blob.ID of each package for which a call has waited in vain
	calls      *prometheus.CounterVec
}

// NewHost returns a Host. The caller must close it.
func NewHost(cfg Config) *Host {
	engine := sandbox.FastestEngine()
	if cfg.Interpret {
		engine = sandbox.Interpreter
	}
	group := new(sandbox.Group)
	if cfg.Hosted {
		group.MaxMemory = maxHostedMemory
	}
	calls := meter.Counters("plugin_calls_total", "Calls of plug-in hooks, actions and panels, by result.", "result")
	return &Host{
		cfg:        cfg,
		modules:    moduleCache{engine: engine, group: group, byHash: map[string]*cachedModule{}},
		installing: make(chan struct{}, 1),
		calls:      meter.InitSeries(calls, "ok", "rejected", "failed"),
	}
}

// Metrics returns the counter of calls.
func (h *Host) Metrics() prometheus.Collector { return h.calls }

// Close frees the compiled modules. Call it after the last edit.
func (h *Host) Close() { h.modules.closeUnused() }

// Run compiles enabled plug-ins before an edit needs them, and frees the others. It returns nil when ctx ends.
func (h *Host) Run(ctx context.Context) error {
	tick := time.NewTicker(preloadInterval)
	defer tick.Stop()
	for {
		h.preload(ctx)
		select {
		case <-tick.C:
		case <-ctx.Done():
			return nil
		}
	}
}

// preload ignores errors, because the call that needs the module reports them.
func (h *Host) preload(ctx context.Context) {
	var enabled []*cachedModule
	var plugins []*installed
	_, err := h.cfg.Node.Read(ctx, app.Local, func(rd *store.Reader) error { plugins = installedIn(rd); return nil })
	if err == nil && h.cfg.Versions != nil {
		h.logUnsaved(h.cfg.Versions.keepOnly(plugins))
	}
	for _, p := range plugins {
		if p = h.versionToRun(p); p == nil || !p.enabled {
			continue
		}
		if m, err := h.acquire(ctx, p); err == nil {
			enabled = append(enabled, m)
		}
	}
	if err == nil {
		h.modules.closeUnused()
	}
	for _, m := range enabled {
		m.Preload(ctx)
		h.modules.release(m)
	}
}

// report counts a call that ended with err, and returns the error for its caller.
func (h *Host) report(p *installed, err error) error {
	failure, failed := errors.AsType[*sandbox.Failure](err)
	switch {
	case err == nil:
		h.calls.WithLabelValues("ok").Inc()
	case crm.CodeOf(err) == api.CodePluginRejected:
		h.calls.WithLabelValues("rejected").Inc()
	default:
		h.calls.WithLabelValues("failed").Inc()
	}
	if !failed {
		return err
	}
	h.lastErrors.Store(p.hash, h.cfg.Now().UTC().Format(time.RFC3339)+": "+failure.Cause)
	h.cfg.Logger.Warn("plug-in failed", "plugin", p.Name, "version", p.Version, "error", failure.Cause)
	message := fmt.Sprintf(
		"the plug-in %s was stopped because %v; nothing was changed. Ask an administrator to upgrade or disable it",
		p.Name, failure)
	return &crm.Error{Code: api.CodePluginFailed, Message: message}
}

// installed is the parsed record of a plug-in. It is immutable.
type installed struct {
	storedManifest
	record  *crm.Record
	hash    string
	enabled bool
	pkg     blob.ID
}

type installedKey struct{}

// installedIn returns the plug-ins, sorted by name.
func installedIn(rd *store.Reader) []*installed {
	s := rd.FullSchema()
	if len(s.Attached[crm.EntityPlugin]) == 0 {
		return nil
	}
	return s.Compiled(installedKey{}, func(s *crm.Schema) any {
		var out []*installed
		for _, r := range s.Attached[crm.EntityPlugin] {
			p := &installed{record: r, hash: r.Value(crm.PluginHash).Str(), enabled: r.Value(crm.PluginEnabled).Bool()}
			// Neither can fail: only save writes these fields, and the store verifies their checksum.
			p.pkg, _ = blobsync.IDOf(s.EntityByID(r.Entity), r)
			_ = json.Unmarshal([]byte(r.Value(crm.PluginManifest).Str()), &p.storedManifest)
			p.Name = r.Value(crm.PluginName).Str()
			out = append(out, p)
		}
		slices.SortFunc(out, func(a, b *installed) int { return strings.Compare(a.Name, b.Name) })
		return out
	}).([]*installed)
}

func find(rd *store.Reader, name string) (*installed, error) {
	for _, p := range installedIn(rd) {
		if p.Name == name {
			return p, nil
		}
	}
	return nil, &crm.Error{Code: crm.CodeNotFound, Item: app.Truncate(name), Message: "no such plug-in; run `tradepost plugin list`"}
}

// packageWait is how long a call waits for a package that is being downloaded. It holds a read transaction meanwhile.
const packageWait = 10 * time.Second

// newVersionWait replaces packageWait if the call can continue without the package.
const newVersionWait = 3 * time.Second

// Packages returns the packages that the node must keep, even if their records name newer ones.
func (h *Host) Packages() []blob.ID {
	if h.cfg.Versions == nil {
		return nil
	}
	return h.cfg.Versions.packages()
}

// versionToRun returns p, or until its package has reached this replica, the previous version or nil.
func (h *Host) versionToRun(p *installed) *installed {
	if h.cfg.Versions == nil {
		return p
	}
	chosen, err := h.cfg.Versions.choose(p, h.cfg.Blobs.IsLocal)
	h.logUnsaved(err)
	return chosen
}

// awaitVersion is versionToRun after one wait for each package, so that on a good link a change applies with its record.
func (h *Host) awaitVersion(ctx context.Context, p *installed) *installed {
	if h.versionToRun(p) == p {
		return p
	}
	if _, delayed := h.delayed.Load(p.pkg); !delayed {
		ctx, cancel := context.WithTimeout(ctx, newVersionWait)
		defer cancel()
		if h.cfg.Blobs.Fetch(ctx, p.pkg) != nil {
			h.delayed.Store(p.pkg, true)
		}
	}
	return h.versionToRun(p)
}

func (h *Host) logUnsaved(err error) {
	if err != nil {
		h.cfg.Logger.Warn("failed to save the versions of the plug-ins", "error", err)
	}
}

// acquire returns the module of a plug-in, which the caller must release.
func (h *Host) acquire(ctx context.Context, p *installed) (*cachedModule, error) {
	return h.modules.acquire(p.hash, func() ([]byte, error) {
		ctx, cancel := context.WithTimeout(ctx, packageWait)
		defer cancel()
		pkg, err := h.cfg.Blobs.ReadAll(ctx, p.pkg)
		if crm.CodeOf(err) == crm.CodeFileUnavailable || errors.Is(err, context.DeadlineExceeded) {
			err = &crm.Error{Code: crm.CodeUnavailable, Item: p.Name,
				Message: "this node has not received the whole plug-in yet; retry when it has caught up with the masters"}
		}
		return pkg, err
	})
}
