package crm

// EntityPhoneLine is a connection to a phone provider. It is stored with the credentials of its site, so other branches do
// not receive its secret.
const EntityPhoneLine EntityID = 91

// Fields of a phone line.
const (
	PhoneLineName       FieldID = 16
	PhoneLineSite       FieldID = 17 // empty: only the masters hold the line
	PhoneLineSettings   FieldID = 18 // JSON
	PhoneLineSecret     FieldID = 19
	PhoneLineAgents     FieldID = 20 // user IDs
	PhoneLineSecretHash FieldID = 21 // hex SHA-256; only for a generic line
)

func phoneLineEntity() *Entity {
	e := privateEntity(EntityPhoneLine, "phone_line", "Phone line", nil,
		newField(PhoneLineName, "name", "Name", Text).with(unique), newField(PhoneLineSite, "site", "Site", Text).with(func(f *Field) { f.Immutable = true }),
		newField(PhoneLineSettings, "settings", "Settings", Text), newField(PhoneLineSecret, "secret", "Secret", Encrypted),
		newField(PhoneLineAgents, "agents", "Agents", Choices), newField(PhoneLineSecretHash, "secret_hash", "Secret hash", Text))
	e.properties.Placement.Site = PhoneLineSite
	return e
}
