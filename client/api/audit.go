package api

import "time"

// A Deed is an entry of the witness as people read it.
type Deed struct {
	Number  int64     `json:"number"`
	Time    time.Time `json:"time"`
	Kind    string    `json:"kind" enum:"look,edit,export,reveal,session,act"`
	Actor   string    `json:"actor,omitempty"`
	Action  string    `json:"action"`
	Entity  string    `json:"entity,omitempty"`
	Count   int       `json:"count,omitempty"`   // of the records that were shown or changed
	Records []Titled  `json:"records,omitempty"` // if they are few, those of Entity that are still there
	Outcome string    `json:"outcome,omitempty"` // code of the refusal
	Reason  string    `json:"reason,omitempty"`
}

// A Titled is a record by name.
type Titled struct {
	ID    string `json:"id"`
	Title string `json:"title"`
}

// Deeds are a page of what the witness has, the newest first.
type Deeds struct {
	Items []Deed `json:"items"`
	Next  int64  `json:"next,omitempty"` // before of the next page
}

// An AuditCheck says whether the witness of a node is what it was.
type AuditCheck struct {
	Signer  string `json:"signer"`
	First   int64  `json:"first"`   // number of the first entry that was checked
	Entries int64  `json:"entries"` // that the log has had
	Root    string `json:"root,omitempty"`
	Heads   int    `json:"heads"`             // that the node has signed, and that fit
	Finding string `json:"finding,omitempty"` // what is wrong
}
