package api

import "github.com/tradepost-crm/tradepost/crm"

// UnreadableCell stands in a file for a sealed value that cannot be revealed.
const UnreadableCell = "(unreadable)"

// CodeUnreadable means that an export contains encrypted values that the node could not decrypt.
const CodeUnreadable crm.Code = "seal_broken"
