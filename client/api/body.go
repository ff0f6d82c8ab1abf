package api

import (
	"encoding/json"
	"time"
)

// Limits on a request body.
const (
	MaxBody  = 1 << 20 // bytes
	MaxDepth = 16      // nesting depth of objects and arrays
)

// Opaque is a JSON object in a format that another standard defines. The API passes it on unchanged.
type Opaque json.RawMessage

// MarshalJSON returns the object.
func (o Opaque) MarshalJSON() ([]byte, error) { return json.RawMessage(o).MarshalJSON() }

// UnmarshalJSON stores a copy of b.
func (o *Opaque) UnmarshalJSON(b []byte) error { return (*json.RawMessage)(o).UnmarshalJSON(b) }

// MaxWait is the longest time that a request may ask the node to wait before responding.
const MaxWait = 30 * time.Second
