package api

import "time"

// A FileText is a file that somebody has attached to a record.
type FileText struct {
	ID         string    `json:"id"`
	Name       string    `json:"name"`
	Type       string    `json:"type"` // by its content, such as image/png
	Size       int64     `json:"size"` // bytes
	SHA256     string    `json:"sha256"`
	AttachedAt time.Time `json:"attached_at"`
	AttachedBy string    `json:"attached_by"`
	Token      string    `json:"token"`
}

// A Stored says how much of a file is on this node's disk; the next bytes go there.
type Stored struct {
	ID   string `json:"id"`
	At   int64  `json:"at"`
	Done bool   `json:"done"` // all of it is, and people see it
}

// An AttachRequest starts the upload of a file. If the caller has a partial upload with the same
// name, size and modification time, that one continues.
type AttachRequest struct {
	Name       string `json:"name"`
	Size       int64  `json:"size" doc:"In bytes"`
	ModifiedAt string `json:"modified_at,omitempty" format:"date-time"`
}
