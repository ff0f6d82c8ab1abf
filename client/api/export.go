package api

import "github.com/tradepost-crm/tradepost/crm"

// EncryptedCell is the placeholder for an encrypted value that is not revealed.
const EncryptedCell = "(encrypted)"

// UnreadableCell is the text that an export shows in place of an encrypted value that could not be
// decrypted.
const UnreadableCell = "(unreadable)"

// CodeUnreadable means that an export contains encrypted values that the node could not decrypt.
const CodeUnreadable crm.Code = "decryption_failed"
