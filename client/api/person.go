package api

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm/privacy"
)

// A Somebody is a contact or a lead that may be who is looked for.
type Somebody struct {
	ID      string    `json:"id"`
	Entity  string    `json:"entity"`
	Title   string    `json:"title"`
	Email   string    `json:"email,omitempty"`
	Since   time.Time `json:"since"`
	Deleted bool      `json:"deleted,omitempty"` // it is in the recycle bin
	Erased  bool      `json:"erased,omitempty"`  // but for the name, which papers need
}

// People are the answer to a search for a person.
type People struct {
	Items []Somebody `json:"items"`
}

// A Forgetting asks for the erasure of a person.
type Forgetting struct {
	Of      []string `json:"of,omitzero" required:"true"` // contacts and leads, "entity:id" each
	Reason  string   `json:"reason,omitempty"`
	Preview bool     `json:"preview,omitempty"` // only say what would be done
	Force   bool     `json:"force,omitempty"`   // also if something is under way with the person
}

// A Fate is what an erasure makes of one record.
type Fate struct {
	ID     string `json:"id"`
	Entity string `json:"entity"`
	Title  string `json:"title"`
	Part   string `json:"part"`
	Fate   string `json:"fate" enum:"erased,named,cleaned,kept"`
	Why    string `json:"why,omitempty"`
	Until  string `json:"until,omitempty"` // day
}

// A Forgotten is what an erasure does, or would do.
type Forgotten struct {
	Records  []Fate     `json:"records"`
	Blocks   []Fate     `json:"blocks"` // what is under way, and needs force
	Alike    []Somebody `json:"alike"`  // who may be the same person, and is not erased
	Due      string     `json:"due,omitempty"`
	Erasures []string   `json:"erasures"` // ids, by which receipts are given; none of a preview
}

// A PersonReceipt is the receipt of an erasure, also as the node has signed it.
type PersonReceipt struct {
	privacy.Receipt
	Signed string `json:"signed"`
}

// A RetentionDue is what a retention rule would do now.
type RetentionDue struct {
	Rule   string     `json:"rule"`
	Entity string     `json:"entity"`
	Action string     `json:"action"`
	Active bool       `json:"active"`
	Count  int        `json:"count"`
	Held   int        `json:"held"` // records that another rule keeps
	First  []Somebody `json:"first"`
}

// A RetentionPreview says what the retention rules would do now, whether they are active or not.
type RetentionPreview struct {
	Items  []RetentionDue `json:"items"`
	Broken []string       `json:"broken"` // rules that name an entity or field that does not exist
}
