package api

import (
	"encoding/json"
	"time"
)

// Bounds of a request body.
const (
	MaxBody  = 1 << 20 // bytes
	MaxDepth = 16      // objects and lists within one another
)

// Opaque is a JSON object in a format that another standard defines. The API passes it on unchanged.
type Opaque json.RawMessage

// MarshalJSON returns the object.
func (o Opaque) MarshalJSON() ([]byte, error) { return json.RawMessage(o).MarshalJSON() }

// UnmarshalJSON stores a copy of b.
func (o *Opaque) UnmarshalJSON(b []byte) error { return (*json.RawMessage)(o).UnmarshalJSON(b) }

// MaxWait is the longest that a request may ask to wait.
const MaxWait = 30 * time.Second
