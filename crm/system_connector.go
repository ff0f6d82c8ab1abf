package crm

// Fields of a connector, read by package access.
const (
	ConnectorName      FieldID = 16
	ConnectorRoles     FieldID = 17 // names
	ConnectorSite      FieldID = 18 // name of the one whose territories a right of that level reaches; empty: shared records only
	ConnectorAddresses FieldID = 19 // ranges that it may call from, as 10.1.0.0/16; empty: any
	ConnectorUntil     FieldID = 20
	ConnectorIdleDays  FieldID = 21 // days without use at a node after which that refuses it; empty: 14
	ConnectorActive    FieldID = 22 // empty means yes
	ConnectorStarted   FieldID = 23 // when somebody said last that it is in use
	ConnectorToken     FieldID = 24 // hex of its hash
	ConnectorOldToken  FieldID = 25 // the one before
	ConnectorOldUntil  FieldID = 26 // how long that is taken too
)

func connectorEntity() *Entity {
	return &Entity{ID: EntityConnector, Name: "connector", Label: "Connector", Plural: "Connectors", Home: HomeShared, System: true, Title: []string{"name"},
		Fields: []*Field{
			field(ConnectorName, "name", "Name", Text).with(unique).with(longest(64)),
			field(ConnectorRoles, "roles", "Roles", Choices).with(required), field(ConnectorSite, "site", "Site", Text).with(indexed),
			field(ConnectorAddresses, "addresses", "Addresses", Choices), field(ConnectorUntil, "until", "Until", Instant).with(required),
			field(ConnectorIdleDays, "idle_days", "Idle days", Integer), field(ConnectorActive, "active", "Active", Bool),
			field(ConnectorStarted, "started", "Started", Instant), field(ConnectorToken, "token_hash", "Token, hashed", Text).with(required).with(indexed),
			field(ConnectorOldToken, "old_token_hash", "Token before, hashed", Text).with(indexed), field(ConnectorOldUntil, "old_until", "Token before, until", Instant)}}
}
