package api

// HeaderReason says why somebody looks or acts.
const HeaderReason = "Tradepost-Reason"
