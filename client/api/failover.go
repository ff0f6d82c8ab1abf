package api

import "github.com/tradepost-crm/tradepost/crm"

// CodeOutcomeUnknown is the code of a write that was sent and not answered.
const CodeOutcomeUnknown crm.Code = "outcome_unknown"
