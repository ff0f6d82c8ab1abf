package api

import "time"

// An Attachment is a file attached to a record.
type Attachment struct {
	ID         string    `json:"id"`
	Name       string    `json:"name"`
	Type       string    `json:"type"` // detected from the content, such as image/png
	Size       int64     `json:"size"` // bytes
	SHA256     string    `json:"sha256"`
	State      string    `json:"state" enum:"available,uploading,not_downloaded,missing" doc:"Where the content is: uploading until the masters have it, not_downloaded while this node lacks it, and missing if no upload is expected"`
	Local      bool      `json:"local" doc:"Whether this node has the content on its disk or in its bucket"`
	AttachedAt time.Time `json:"attached_at"`
	AttachedBy string    `json:"attached_by"`
	ETag       string    `json:"etag"`
}

// An UploadStatus says how much of a file the node has stored. The upload continues at Offset.
type UploadStatus struct {
	ID     string `json:"id"`
	Offset int64  `json:"offset"`
	Done   bool   `json:"done"` // the upload is complete and visible to users
}

// An AttachRequest starts the upload of a file. If the caller has a partial upload with the same name,
// size and modification time, that upload is resumed.
type AttachRequest struct {
	Name       string `json:"name"`
	Size       int64  `json:"size" doc:"File size in bytes"`
	ModifiedAt string `json:"modified_at,omitempty" format:"date-time"`
}
