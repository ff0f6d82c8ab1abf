package api

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/privacy/disclosure"
)

// An AuditEvent is an entry of the audit log, formatted for display.
type AuditEvent struct {
	Node    crm.NodeID  `json:"node"` // whose log has the entry
	Site    string      `json:"site,omitempty"`
	Number  int64       `json:"number"`
	Time    time.Time   `json:"time"`
	Kind    string      `json:"kind" enum:"read,edit,export,send,reveal,session,action"`
	Actor   string      `json:"actor,omitempty"`
	Action  string      `json:"action"`
	Entity  string      `json:"entity,omitempty"`
	Count   int         `json:"count,omitempty"`   // number of records read or changed
	Records []RecordRef `json:"records,omitempty"` // the affected records that still exist; omitted if the event affected many
	Outcome string      `json:"outcome,omitempty"` // error code, if the request was refused
	Reason  string      `json:"reason,omitempty"`

	Activity   string   `json:"activity,omitempty"`   // ID of the email or fax that was sent
	Recipients []string `json:"recipients,omitempty"` // from the history of that activity; the log does not store them
}

// A RecordRef is a record's id and title.
type RecordRef struct {
	ID    string `json:"id"`
	Title string `json:"title"`
}

// An AuditEventList is a page of the audit log, newest first.
type AuditEventList struct {
	Items []AuditEvent `json:"items"`
	Next  string       `json:"next,omitempty"` // pass as the before parameter to get the next page

	Logs []disclosure.LogCoverage `json:"logs,omitempty" doc:"At a master, the other nodes' logs that are included"`
}

// An AuditVerification is the result of checking a node's audit log for tampering.
type AuditVerification struct {
	Signer    string `json:"signer"`
	First     int64  `json:"first"`   // number of the first entry checked
	Entries   int64  `json:"entries"` // total number of entries ever written
	Root      string `json:"root,omitempty"`
	TreeHeads int    `json:"tree_heads"`        // number of signed tree heads that match the log
	Finding   string `json:"finding,omitempty"` // the problem found, if any

	Archived int64                    `json:"archived,omitempty" doc:"At a master, the number of verified entries of other nodes"`
	Logs     []disclosure.LogCoverage `json:"logs,omitempty"`
}
