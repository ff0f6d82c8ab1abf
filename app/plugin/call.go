package plugin

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/plugin/sandbox"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/derive"
)

const (
	callTimeout   = 2 * time.Second
	maxFound      = 1000    // records in the answer to a query
	maxFoundBytes = 4 << 20 // of those records, as JSON
	maxRows       = 100     // in a panel
)

// A call is one run of a plug-in's handler. It enforces the permissions of both the manifest and the actor.
type call struct {
	*draft
	host   *Host
	plugin *installed
	onRead func(entity string, id crm.RecordID) // may be nil
}

// The messages between a node and a module. docs/api/plugins.md describes them.
type (
	request struct {
		Handler string `json:"handler"`
		Event   string `json:"event"`
		Entity  string `json:"entity"`
		Actor   string `json:"actor"`
		Time    string `json:"time"`
		Record  values `json:"record"`
		Old     values `json:"old,omitempty"`
	}
	response struct {
		Reject string
		Writes []write
		Rows   []api.PanelRow
	}
	write struct {
		Op, Entity, ID string
		Fields         values
	}
	query  struct{ Entity, Field, Value string }
	values map[string]json.RawMessage
)

func failuref(format string, args ...any) error {
	return &sandbox.Failure{Cause: fmt.Sprintf(format, args...)}
}

func invalidOutput(err error) error {
	return &sandbox.Failure{Cause: "its output is invalid", Detail: fmt.Sprintf("%.300v", err)}
}

// run runs a handler on a record, adds its writes to the draft, and returns its rows. old may be nil.
func (c call) run(ctx context.Context, handler, event string, r, old *crm.Record) (_ []api.PanelRow, err error) {
	defer func() { err = c.host.report(c.plugin, err) }()
	out, err := c.send(ctx, request{Handler: handler, Event: event, Entity: c.rd.FullSchema().EntityByID(r.Entity).Name, Actor: c.actor,
		Time: c.host.cfg.Now().UTC().Format(time.RFC3339), Record: c.visible(r), Old: c.visible(old)})
	switch {
	case err != nil:
		return nil, err
	case out.Reject != "":
		return nil, c.rejection(out.Reject)
	case event == "panel" && len(out.Writes) > 0:
		return nil, failuref("it wrote to a record from a panel")
	case len(out.Rows) > maxRows:
		return nil, failuref("it returned more than %d rows", maxRows)
	case len(out.Writes) == 0:
		return out.Rows, nil
	}
	for _, w := range out.Writes {
		if err := c.write(w); err != nil {
			return nil, err
		}
	}
	if len(c.ops) > crm.MaxOps {
		message := fmt.Sprintf(
			"with the changes of the plug-in %s, the edit has more than %d operations; change fewer records at once",
			c.plugin.Name, crm.MaxOps)
		return nil, &crm.Error{Code: crm.CodeTooLarge, Message: message}
	}
	err = app.Authorize(c.rd, crm.Request{Actor: c.rd.ActorName(), Ops: c.ops})
	if code := crm.CodeOf(err); code == crm.CodeForbidden || code == crm.CodeNotFound {
		err = c.denial(err.Error())
	}
	return nil, err
}

func (c call) rejection(message string) error {
	return &crm.Error{Code: api.CodePluginRejected, Message: fmt.Sprintf("%.500s (plug-in %s)", message, c.plugin.Name)}
}

func (c call) denial(reason string) error {
	return &crm.Error{Code: crm.CodeForbidden, Message: "the plug-in " + c.plugin.Name + " makes a change that you do not have permission for: " + reason}
}

func (c call) send(ctx context.Context, in request) (out response, err error) {
	module, err := c.host.acquire(ctx, c.plugin)
	if err != nil {
		return out, err
	}
	defer c.host.modules.release(module)
	b, err := json.Marshal(in)
	if err != nil {
		return out, err
	}
	if b, err = module.Call(ctx, sandbox.Call{Actor: in.Actor, Input: b, Timeout: callTimeout, Query: c.answer}); err != nil {
		return out, err
	}
	if err := decodeJSON(b, &out); err != nil {
		return out, invalidOutput(err)
	}
	return out, nil
}

// visible returns the values of r that the module may see, or nil if r is nil.
func (c call) visible(r *crm.Record) values {
	if r == nil {
		return nil
	}
	out := values{"id": app.AppendString(nil, r.ID.String())}
	e := c.rd.Schema().EntityByID(r.Entity)
	if e == nil {
		return out
	}
	if c.onRead != nil {
		c.onRead(e.Name, r.ID)
	}
	for _, name := range readable(c.plugin.Permissions[e.Name]) {
		if f := e.Field(name); f != nil && !f.Retired && !f.Kind.Opaque() && !r.Value(f.ID).IsNull() {
			out[name] = app.AppendValue(nil, f.Display(r.Value(f.ID)))
		}
	}
	return out
}

// answer answers a query of the module.
func (c call) answer(message []byte) ([]byte, error) {
	var q query
	if err := decodeJSON(message, &q); err != nil {
		return nil, invalidOutput(err)
	}
	var result queryResult
	if err := c.find(q, func(r *crm.Record) error { return result.add(c.visible(r)) }); err != nil {
		return nil, err
	}
	return result.encode(), nil
}

// A queryResult encodes each record when it is found, so that a query stops reading at its limits.
type queryResult struct {
	records [][]byte
	size    int
}

func (r *queryResult) add(record values) error {
	b, err := json.Marshal(record)
	r.records, r.size = append(r.records, b), r.size+len(b)
	switch {
	case len(r.records) > maxFound:
		return failuref("its query matches more than %d records", maxFound)
	case r.size > maxFoundBytes:
		return failuref("its query returns more than %d MiB", maxFoundBytes>>20)
	}
	return err
}

func (r *queryResult) encode() []byte {
	return slices.Concat([]byte("["), bytes.Join(r.records, []byte(",")), []byte("]"))
}

func (c call) find(q query, visit func(*crm.Record) error) error {
	if p, ok := c.plugin.Permissions[q.Entity]; !ok || q.Field != "id" && !slices.Contains(readable(p), q.Field) {
		return failuref("it has no permission to read %.64s.%.64s", q.Entity, q.Field)
	}
	e := c.rd.Schema().Entity(q.Entity)
	if e == nil || q.Value == "" {
		return nil
	}
	if q.Field == "id" {
		r, err := c.byID(e, q.Value)
		if r == nil || err != nil {
			return err
		}
		return visit(r)
	}
	f := e.Field(q.Field)
	switch {
	case f == nil: // hidden from the actor
		return nil
	case !f.Indexed && !f.Unique && f.Kind != crm.Link, f.Kind.Opaque(), f.Kind == crm.Choices, f.Kind == crm.Address:
		return failuref("it queried %s.%s, which is not a link or an indexed field with a single value", e.Name, f.Name)
	}
	v, err := f.ParseText(q.Value)
	if err != nil {
		return invalidOutput(err)
	}
	return c.having(e, f, v, visit)
}

func (c call) byID(e *crm.Entity, text string) (*crm.Record, error) {
	id, err := app.ParseID("id", text)
	if err != nil {
		return nil, invalidOutput(err)
	}
	return c.record(e, id)
}

// write adds a write of the module to the draft.
func (c call) write(w write) error {
	e, cells, err := c.parse(w)
	if err != nil {
		return err
	}
	if w.Op == "create" {
		cells = slices.DeleteFunc(cells, func(in crm.Input) bool { return in.Value.IsNull() })
		id, fixed := derive.FixedID(e, cells)
		if !fixed {
			id = crm.NewRecordID(c.host.cfg.Now(), c.host.cfg.Rand)
		}
		return c.add(crm.Op{Kind: crm.OpCreate, Entity: e.ID, Record: id, Cells: cells})
	}
	r, err := c.byID(e, w.ID)
	if err != nil {
		return err
	}
	if r == nil {
		message := "the plug-in " + c.plugin.Name + " changes a record of " + e.Name +
			" that is deleted or not available to you at this node"
		return &crm.Error{Code: crm.CodeNotFound, Item: w.ID, Message: message}
	}
	// An unchanged value would need a permission and could cause a conflict.
	if cells = slices.DeleteFunc(cells, func(in crm.Input) bool { return in.Value.Equal(r.Value(in.Field)) }); len(cells) == 0 {
		return nil
	}
	return c.patch(crm.Op{Kind: crm.OpPatch, Entity: e.ID, Record: r.ID, BaseVersion: c.rd.Version(r), Cells: cells})
}

// parse checks a write against the manifest, and parses its values.
func (c call) parse(w write) (*crm.Entity, []crm.Input, error) {
	p, ok := c.plugin.Permissions[w.Entity]
	if allowed := ok && (w.Op == "update" || w.Op == "create" && p.Create); !allowed {
		return nil, nil, failuref("it has no permission to %.16s records of %.64s", w.Op, w.Entity)
	}
	const hidden = "the data is hidden from your role; ask an administrator"
	e, fields := c.rd.Schema().Entity(w.Entity), api.Fields{}
	if e == nil {
		return nil, nil, c.denial(hidden)
	}
	for _, name := range slices.Sorted(maps.Keys(w.Fields)) {
		switch f := e.Field(name); {
		case !slices.Contains(p.Write, name) || f != nil && f.Kind.Opaque():
			return nil, nil, failuref("it has no permission to write %s.%.64s", e.Name, name)
		case f == nil:
			return nil, nil, c.denial(hidden)
		}
		fields[name] = w.Fields[name]
	}
	cells, err := app.ParseFields(e, fields)
	if err != nil {
		return nil, nil, invalidOutput(err)
	}
	return e, cells, nil
}
