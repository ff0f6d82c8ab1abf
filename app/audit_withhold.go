package app

import (
	"encoding/json"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// WithinQuota returns the part of a use case's result that the caller may receive. If the result confirms a saved edit
// and the read quota refuses its records, their values are removed, so that [Call.FinishAudit] has nothing to refuse.
// Nothing else may be sent for the call.
func (c *Call) WithinQuota(result any) (any, error) {
	state := &c.auditState
	written, isWritten := result.(Written)
	_, isNone := result.(None)
	if saved := state.edited || c.Replayed; !saved || !isWritten && !isNone || !state.countsAgainstQuota("") {
		return result, nil
	}
	if err := c.discloseSubjects(); err != nil {
		return nil, err
	}
	e := c.auditEntry()
	refusal := c.enforceQuota(&e, false)
	state.entry.Records, state.exempt = e.Records, len(e.Records)
	if refusal == nil || isNone {
		return result, nil
	}
	return written.withhold(crm.CodeOf(refusal))
}

func (w Written) withhold(reason crm.Code) (_ Written, err error) {
	if w.Withheld = reason; w.Outcome != nil {
		w.Outcome.Message = "" // it may quote stored values
	}
	for i, record := range w.Records {
		if w.Records[i], err = withoutFields(record); err != nil {
			return Written{}, err
		}
	}
	if w.Record != nil {
		w.Record, err = withoutFields(w.Record)
	}
	return w, err
}

// withoutFields returns only the metadata of an encoded record, which may be null.
func withoutFields(encoded json.RawMessage) (json.RawMessage, error) {
	var record *api.Record
	if err := json.Unmarshal(encoded, &record); err != nil {
		return nil, err
	}
	if record != nil {
		record.Fields = nil
	}
	return json.Marshal(record)
}
