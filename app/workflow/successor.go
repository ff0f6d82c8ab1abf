package workflow

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/work"
)

// ApprovalTasks is the filter for the tasks that ask for an approval. Owning one gives no right to decide.
const ApprovalTasks = `external_id.startsWith("` + taskKeyPrefix + `")`

func (r recipient) isDeactivated(s scope) bool {
	return r.isUser() && !work.IsActive(s.rd.Schema(), r.record)
}

// resolveSuccessors is like resolve, but replaces each deactivated user who has a successor. A role is not inherited.
func (source recipientSource) resolveSuccessors(s scope, withHeadOffice bool) ([]recipient, error) {
	found, err := source.resolve(s, withHeadOffice)
	for i, r := range found {
		if source.role != "" || !r.isDeactivated(s) {
			continue
		}
		if user, err := work.Recipient(s.rd, r.record.ID); err != nil {
			return nil, err
		} else if user != nil {
			found[i] = recipient{address: s.rd.Row(user).Text(field.Email), record: user}
		}
	}
	return found, err
}

// fallbackRoles returns the roles whose users replace the recipients of a step that has none, in order of preference.
func fallbackRoles(s scope, st *step) ([]string, error) {
	switch st.Type {
	case "approval":
		return []string{"admin"}, nil
	case "notify":
		for _, source := range st.to {
			found, err := source.resolve(s, true)
			if err != nil || slices.ContainsFunc(found, func(r recipient) bool { return r.isDeactivated(s) }) {
				return []string{"manager", "admin"}, err
			}
		}
	}
	return nil, nil
}

// ownerValue replaces a deactivated user by their successor, if f is an owner field. Without a successor, the record
// counts as unassigned.
func ownerValue(s scope, f *crm.Field, v crm.Value) (crm.Value, error) {
	if f.Name != field.Owner || f.Target != "user" {
		return v, nil
	}
	user, err := work.Recipient(s.rd, v.Link())
	if user == nil {
		return v, err
	}
	return crm.LinkValue(user.ID), err
}
