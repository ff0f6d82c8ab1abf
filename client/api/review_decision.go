package api

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A ReviewPreview shows what a bulk decision would do to the open items that match a filter.
type ReviewPreview struct {
	Decision     string        `json:"decision" doc:"ID with which to apply the decision, and to undo it"`
	Tokens       []string      `json:"tokens" doc:"One for each item that is not skipped. A token is valid while its item has the previewed effect"`
	Changed      ReviewEffects `json:"changed" doc:"Items whose record changes"`
	Irreversible ReviewEffects `json:"irreversible" doc:"Further items, whose effect cannot be undone"`
	Discarded    ReviewEffects `json:"discarded" doc:"Items whose held edits will not be saved"`
	Unsaved      []HeldRecords `json:"unsaved,omitempty" doc:"The records that the discarded edits would have created or changed"`
	Kept         ReviewEffects `json:"kept" doc:"Items that close without a change"`
	Skipped      ReviewEffects `json:"skipped" doc:"Items that stay open"`
	Edited       int           `json:"edited" doc:"Number of items that are skipped unless overwrite is set"`
}

// ReviewEffects is one section of a [ReviewPreview].
type ReviewEffects struct {
	Total int            `json:"total"`
	Items []ReviewEffect `json:"items" doc:"The first 500"`
}

// A ReviewEffect is what a bulk decision does to one item.
type ReviewEffect struct {
	Item    string       `json:"item"`
	Entity  string       `json:"entity,omitempty"`
	Record  string       `json:"record,omitempty"`
	Title   string       `json:"title,omitempty"`
	Field   string       `json:"field,omitempty"`
	Deleted bool         `json:"deleted,omitempty" doc:"The record is deleted now"`
	From    *ReviewValue `json:"from,omitempty" doc:"The field's current value"`
	To      *ReviewValue `json:"to,omitempty" doc:"The value that replaces it"`
	Ops     []crm.OpJSON `json:"ops,omitempty" doc:"The ops that restore a deleted record and apply its held edits"`
	Reason  string       `json:"reason,omitempty" doc:"Why the item is skipped"`
}

// MaxDecisionItems is the number of items that one request of a bulk decision, or of its undo, processes.
const MaxDecisionItems = 100

// A ReviewDecisionRequest applies a part of a [ReviewPreview]. It is safe to repeat.
type ReviewDecisionRequest struct {
	Decision string   `json:"decision"`
	Tokens   []string `json:"tokens" doc:"At most 100; send the rest in further requests"`
}

// A ReviewDecisionResult is the result of a bulk decision or of its undo.
type ReviewDecisionResult struct {
	Done    int            `json:"done" doc:"Number of items that were closed or, by an undo, reopened"`
	Skipped []ReviewEffect `json:"skipped"`
	Next    string         `json:"next,omitempty" doc:"Cursor with which to continue an undo"`
}

// A ReviewDecision is a bulk decision that has not been undone completely.
type ReviewDecision struct {
	ID    string    `json:"id"`
	Use   string    `json:"use,omitempty" doc:"The site whose values won; absent if the items were dismissed"`
	By    string    `json:"by"`
	At    time.Time `json:"at"`
	Items int       `json:"items" doc:"Number of its items that are still closed"`
}
