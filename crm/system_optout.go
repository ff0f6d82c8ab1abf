package crm

// EntityRetainedOptOut keeps the email opt-out of an address for the next contact or lead that has it. It holds only a
// hash of the address, so it outlives an erasure. See docs/internals/design/0070-consent.md.
const EntityRetainedOptOut EntityID = 155

// RetainedOptOutActive is the only field of a retained opt-out. It is false once the person has subscribed again.
const RetainedOptOutActive FieldID = 16

// RetainedOptOutID returns the ID of the retained opt-out of an address. It ignores case.
func RetainedOptOutID(address string) RecordID {
	return RecordID{}.Derive("opt-out " + FoldCase(address))
}

func retainedOptOutEntity() *Entity {
	active := newField(RetainedOptOutActive, "active", "Active", Bool)
	return privateEntity(EntityRetainedOptOut, "retained_opt_out", "Retained opt-out", nil, active)
}
