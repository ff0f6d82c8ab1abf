// Package kit is the Go kit for Tradepost plug-ins. Register handlers with [Hook], [Action] and [Panel] in an init
// function, and declare each in plugin.yaml. The function main never runs.
//
// A plug-in has no network or files, and time.Now and random numbers are simulated. Global variables may be reset
// between any two calls.
package kit

import (
	"bytes"
	"cmp"
	"encoding/json"
	"reflect"
	"strconv"
)

// A Record has the "id" of a record, and the non-empty fields that both the plug-in and the user may read. Values have
// the same form as in the HTTP API: a decimal is a string, and an integer is a json.Number.
type Record map[string]any

// ID returns the record's ID.
func (r Record) ID() string { return r.Text("id") }

// Text returns a text, choice, date, link or number as a string, or the amount of a money field. It returns "" for any
// other value.
func (r Record) Text(field string) string {
	switch v := r[field].(type) {
	case string:
		return v
	case json.Number:
		return v.String()
	case map[string]any:
		return Record(v).Text("amount")
	}
	return ""
}

// Number returns an integer, a decimal or an amount of money, or 0 for any other value. For exact arithmetic, pass
// [Record.Text] to math/big.
func (r Record) Number(field string) float64 {
	n, _ := strconv.ParseFloat(r.Text(field), 64)
	return n
}

// Fields holds values to write, by field name. nil clears a field.
type Fields map[string]any

// A Call is one run of a hook, an action or a panel.
type Call struct {
	Event  string `json:"event"` // create, update, delete or restore in a hook; otherwise action or panel
	Entity string `json:"entity"`
	Actor  string `json:"actor"`  // the user, service account or workflow
	Time   string `json:"time"`   // the node's clock, in RFC 3339 format and UTC
	Record Record `json:"record"` // in a hook: with the edit's values, but without new defaults and totals
	Old    Record `json:"old"`    // in a hook: before the edit; nil for a new record

	response response
}

type response struct {
	Reject string  `json:"reject,omitempty"`
	Writes []write `json:"writes,omitempty"`
	Rows   []Row   `json:"rows,omitempty"`
}

type write struct {
	Op     string `json:"op"`
	Entity string `json:"entity"`
	ID     string `json:"id,omitempty"`
	Fields Fields `json:"fields"`
}

// A Row is one line of a panel, in plain text.
type Row struct {
	Label string `json:"label"`
	Value string `json:"value"`
}

// Changed reports, in a hook, whether the edit changes the field.
func (c *Call) Changed(field string) bool { return !reflect.DeepEqual(c.Old[field], c.Record[field]) }

// Set sets a field of the call's record. Like all writes, it takes effect after the handler returns.
func (c *Call) Set(field string, value any) { c.Update(c.Entity, c.Record.ID(), Fields{field: value}) }

// Update sets fields of any record.
func (c *Call) Update(entity, id string, fields Fields) {
	c.response.Writes = append(c.response.Writes, write{"update", entity, id, fields})
}

// Create creates a record.
func (c *Call) Create(entity string, fields Fields) {
	c.response.Writes = append(c.response.Writes, write{"create", entity, "", fields})
}

// Get returns a record, or nil if id is empty, this node does not have the record, or the user may not read it.
func (c *Call) Get(entity, id string) Record {
	if found := c.Find(entity, "id", id); len(found) > 0 {
		return found[0]
	}
	return nil
}

// Find returns the records in which a link field or an indexed field has the value. The call fails if there are more
// than 1,000.
func (c *Call) Find(entity, field, value string) (found []Record) {
	decode(query(encode(map[string]string{"entity": entity, "field": field, "value": value})), &found)
	return found
}

var handlers = map[string]func(*Call) error{}

// Hook registers the function that runs before a record of the entity is written. An error refuses the whole edit, and
// is shown to the user.
func Hook(entity string, fn func(*Call) error) { handlers["hook:"+entity] = fn }

// Action registers a record action. An error discards its writes, and is shown to the user.
func Action(name string, fn func(*Call) error) { handlers["action:"+name] = fn }

// Panel registers the function that returns the rows of a panel. It must not write.
func Panel(name string, fn func(*Call) []Row) {
	handlers["panel:"+name] = func(c *Call) error {
		c.response.Rows = fn(c)
		return nil
	}
}

// Handle runs the handler for a request in JSON, and returns the response. The node calls it.
func Handle(request []byte) []byte {
	var in struct {
		Handler string `json:"handler"`
		Call
	}
	decode(request, &in)
	fn := handlers[in.Handler]
	if fn == nil {
		panic(in.Handler + " is not registered; register it in an init function")
	}
	if err := fn(&in.Call); err != nil {
		return encode(response{Reject: cmp.Or(err.Error(), "refused")})
	}
	return encode(in.response)
}

func encode(v any) []byte {
	b, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return b
}

func decode(b []byte, v any) {
	d := json.NewDecoder(bytes.NewReader(b))
	d.UseNumber()
	if err := d.Decode(v); err != nil {
		panic(err)
	}
}
