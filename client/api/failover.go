package api

import "github.com/tradepost-crm/tradepost/crm"

// CodeOutcomeUnknown means that a write was sent but no response arrived.
const CodeOutcomeUnknown crm.Code = "outcome_unknown"
