package api

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A CopyState is the state of a replica's second copy.
type CopyState string

// The states of a second copy.
const (
	CopyCurrent CopyState = "current" // it has everything that was saved, and its disk can be unplugged
	CopyWriting CopyState = "writing"
	CopyFailed  CopyState = "failed" // the node's problems say why
)

// CodeCopySameDisk is the node problem of a second copy that would be lost with the node's own disk, whatever its state.
const CodeCopySameDisk crm.Code = "second_copy_same_disk"

// A CopyImport is the result of importing a replica's second copy, or one of its files.
type CopyImport struct {
	Node      crm.NodeID `json:"node"`
	Site      string     `json:"site"`
	RemovedAt time.Time  `json:"removed_at,omitzero" doc:"When the node was removed from the cluster"`
	Unknown   bool       `json:"unknown,omitempty" doc:"The node joined after a restored backup. The import will record it as removed"`
	Preview   bool       `json:"preview,omitempty" doc:"Nothing was imported, because the node was removed and until is not set"`
	Gap       bool       `json:"gap,omitempty" doc:"The masters lack edits that precede the copy. They cannot be imported after it"`

	Edits      int       `json:"edits" doc:"New edits"`
	NeedReview int       `json:"need_review" doc:"New edits that conflict, are held or were rejected"`
	KnownEdits int       `json:"known_edits" doc:"Edits that the masters already had"`
	LaterEdits int       `json:"later_edits" doc:"Edits that were left out because they follow until, or in a preview the removal"`
	NewestEdit time.Time `json:"newest_edit,omitzero" doc:"Time of the last edit in the copy"`
	Authors    []string  `json:"authors,omitempty" doc:"Up to 50 authors of the new and later edits"`

	Offline      *OfflineNode  `json:"offline,omitempty" doc:"Omitted if the node was removed"`
	RevokedUsers []string      `json:"revoked_users,omitempty" doc:"Deactivated and deleted users who can sign in at the node until it connects"`
	Missing      []MissingFile `json:"missing,omitempty" doc:"Up to 50 of missing_files"`

	Files        int `json:"files" doc:"New attachments"`
	AuditEntries int `json:"audit_entries" doc:"New audit entries"`

	Damaged        int  `json:"damaged" doc:"Parts of the copy that are missing or could not be read to their end"`
	MissingFiles   int  `json:"missing_files" doc:"The node's attachments that still lack content; counted with the audit log"`
	MissedErasures bool `json:"missed_erasures,omitempty" doc:"The removed node missed the erasure of a person for whom the masters can no longer search"`
}

// A MissingFile is an attachment without content, and the record that it is attached to.
type MissingFile struct {
	Name   string `json:"name"`
	Entity string `json:"entity"`
	Record string `json:"record"`
}
