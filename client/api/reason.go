package api

// HeaderReason carries the caller's reason for a read or an action, for the audit log.
const HeaderReason = "Tradepost-Reason"
