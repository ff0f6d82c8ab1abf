package api

import (
	"encoding/json"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A RecoveryList is the data that a restore of the masters lost and that branches offer.
type RecoveryList struct {
	ID    string         `json:"id" doc:"Identifies the items that can be recovered; empty if there are none"`
	Items []RecoveryItem `json:"items"`

	Unreported []string      `json:"unreported,omitempty" doc:"Sites that have not yet reported what was lost, so the list may be incomplete"`
	Unknown    []UnknownNode `json:"unknown,omitempty" doc:"Replicas that are refused until they are approved or removed"`
	Displaced  []UnknownNode `json:"displaced,omitempty" doc:"Replicas that are refused because another node got their number"`
}

// An UnknownNode is a replica with a certificate of the cluster, which joined after the restored backup.
type UnknownNode struct {
	Node crm.NodeID `json:"node"`
	Site string     `json:"site"`
}

// A RecoveryItem is a record, or a document with its lines, that is recovered as a whole.
type RecoveryItem struct {
	ID       string           `json:"id" doc:"Changes whenever the effect of confirming the item changes"`
	Node     crm.NodeID       `json:"node" doc:"The branch that has the latest copy"`
	Site     string           `json:"site"`
	Changes  []RecoveryChange `json:"changes"`
	Conflict bool             `json:"conflict,omitempty" doc:"A part of the item was edited since the restore"`
	Edits    []string         `json:"edits,omitempty" doc:"Review items of the rejected edits that are applied with the item"`
	Refusal  string           `json:"refusal,omitempty" doc:"Why the item cannot be recovered"`
}

// A RecoveryChange is the change of one record in a RecoveryItem.
type RecoveryChange struct {
	Action  string          `json:"action,omitempty" doc:"create, update, delete or restore"`
	Entity  string          `json:"entity"`
	Record  string          `json:"record"`
	Title   string          `json:"title,omitempty"`
	Actor   string          `json:"actor,omitempty" doc:"Who last changed the record, according to the branch"`
	At      time.Time       `json:"at,omitzero"`
	Fields  []RecoveryField `json:"fields,omitempty"`
	Skipped []string        `json:"skipped,omitempty" doc:"Fields that cannot be recovered, each with the reason"`
}

// A RecoveryField compares a branch's value of a field with the masters'. Encrypted values are redacted.
type RecoveryField struct {
	Name     string          `json:"name"`
	Saved    json.RawMessage `json:"saved"`
	Current  json.RawMessage `json:"current"`
	Conflict bool            `json:"conflict,omitempty" doc:"The current value was entered since the restore"`
}

// A RecoveryRequest confirms a whole RecoveryList or some of its items.
type RecoveryRequest struct {
	List      string   `json:"list,omitempty" doc:"ID of the list, to confirm all of its items"`
	Items     []string `json:"items,omitempty" doc:"IDs of the items to confirm"`
	Overwrite bool     `json:"overwrite,omitempty" doc:"Also replace the values that were entered since the restore; requires items"`
}

// A RecoveryResult says what a RecoveryRequest did.
type RecoveryResult struct {
	Records   int               `json:"records" doc:"Number of records that were recovered"`
	Edits     int               `json:"edits" doc:"Number of rejected edits that are now applied"`
	Conflicts []string          `json:"conflicts,omitempty" doc:"Items in which values entered since the restore were kept"`
	NotListed []string          `json:"not_listed,omitempty" doc:"Requested items that were already recovered or have changed"`
	Failures  []RecoveryFailure `json:"failures,omitempty"`
}

// A RecoveryFailure is an item or a rejected edit that could not be applied.
type RecoveryFailure struct {
	Entity  string   `json:"entity" doc:"Entity of the item's record, or review for a rejected edit"`
	Record  string   `json:"record"`
	Code    crm.Code `json:"code"`
	Message string   `json:"message"`
}

// A RecoveryFinishRequest ends a recovery without the items that are still listed.
type RecoveryFinishRequest struct {
	Sites []string `json:"sites,omitempty" doc:"Sites to finish, even if they have not reported; default: all that have reported"`
}

// A RecoveryFinishResult says what a RecoveryFinishRequest did.
type RecoveryFinishResult struct {
	Finished []string `json:"finished,omitempty" doc:"Sites whose recovery the request has finished"`
	Pending  []string `json:"pending,omitempty" doc:"Sites whose recovery is still pending"`

	Unknown []UnknownNode `json:"unknown,omitempty" doc:"Replicas that are refused until they are approved or removed"`
}
