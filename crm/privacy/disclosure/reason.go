package disclosure

import (
	"github.com/tradepost-crm/tradepost/crm/privacy/mention"
)

// A Reason says why something is not erased unless a user selects it, or cannot be erased.
type Reason string

// The reasons. The first four are those of [mention.Doubt].
const (
	Shared              = Reason(mention.Shared)
	Partial             = Reason(mention.Partial)
	Ambiguous           = Reason(mention.Ambiguous)
	Unbounded           = Reason(mention.Unbounded)
	Linked       Reason = "linked"
	InFile       Reason = "file"
	Unsearchable Reason = "unsearchable"
	Excluded     Reason = "excluded"     // the user left the record out
	OthersField  Reason = "others_field" // cannot be selected
	Setting      Reason = "setting"      // cannot be selected
	Retained     Reason = "retained"     // cannot be selected
)

// Text returns the reason in English.
func (r Reason) Text() string {
	return map[Reason]string{
		Shared:       "another person or a company may be meant",
		Partial:      "only part of a name, number or address matches",
		Ambiguous:    "the text may mean something else",
		Unbounded:    "the text is part of an email from the person, but someone else may have added to it",
		Linked:       "the record links to the person, but may not be theirs",
		InFile:       "the content of the file matches, and can only be deleted as a whole",
		Unsearchable: "the content of the file could not be searched",
		Excluded:     "the user who entered the erasure excluded the record",
		OthersField:  "another person or a company has this value as their own",
		Setting:      "the value is a key or a setting, which an administrator must change",
		Retained:     "a retention rule keeps the record",
	}[r]
}
