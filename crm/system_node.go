package crm

import (
	"crypto/sha256"
	"fmt"
	"slices"
)

// EntityNode is a master or a replica.
const EntityNode EntityID = 5

// EntityJoinToken is a token with which one node can join.
const EntityJoinToken EntityID = 8

// FirstNode is the number of the master that created the cluster. Its record remains after its removal.
const FirstNode = 1

// Fields of a node.
const (
	NodeNumber   FieldID = 16 // NodeID, assigned by the masters; given only for a node that a restore lost
	NodeSite     FieldID = 17 // site name
	NodeRole     FieldID = 18 // master or replica
	NodeSyncAddr FieldID = 19 // address of the sync port, if it can be dialed
	NodeURL      FieldID = 28 // where users reach it; a replica cannot change its own
	NodeStatus   FieldID = 21 // active, removed
	NodeCity     FieldID = 22
	NodeRaftAddr FieldID = 23 // address of the Raft port of a master

	NodeSuffrage  FieldID = 24 // masters only: voter (the default) or nonvoter
	NodeAuditHead FieldID = 25 // tree head of its audit log, SIZE:ROOT
	NodeLease     FieldID = 26 // leader only: signed time until which branches may rely on cached permissions
	NodeProtocol  FieldID = 27 // newest protocol version that it supports; empty: not reported yet

	NodeRequestedURL FieldID = 290 // a replica's URL setting, if it differed from NodeURL; untrusted until approved
	NodeBlockedUntil FieldID = 291 // a stolen replica: when its last web certificate has expired

	NodeEnrollment FieldID = 210 // JSON: its latest request to replace an expired certificate
	NodeImportedAt FieldID = 275 // when its second copy was last imported

	NodeRecoveredAt FieldID = 312 // a replica: when the recovery of its copies was last finished, after a restore
)

func nodeEntity() *Entity {
	return &Entity{ID: EntityNode, Name: "node", Label: "Node", Plural: "Nodes",
		Home: HomeShared, Scope: ScopeCompany, System: true, Title: []string{"number"}, Fields: append([]*Field{
			newField(NodeNumber, "number", "Number", Integer).with(autoNumbered).with(func(f *Field) { f.Historical = true }),
			newField(NodeSite, "site", "Site", Text).with(required).with(indexed),
			newField(NodeRole, "role", "Role", Choice).with(required).with(options("master", "replica")),
			newField(NodeSyncAddr, "sync_address", "Sync address", Text),
			newField(NodeURL, "url", "URL", Text).with(maxBytes(300)),
			newField(NodeRequestedURL, "requested_url", "Requested URL", Text).with(maxBytes(300)),
			newField(NodeBlockedUntil, "blocked_until", "URL blocked until", Instant),
			newField(NodeStatus, "status", "Status", Choice).with(options("active", "removed")),
			newField(NodeCity, "city", "City", Text),
			newField(NodeRaftAddr, "raft_address", "Raft address", Text),
			newField(NodeSuffrage, "suffrage", "Voting status", Choice).with(options("voter", "nonvoter")),
			newField(NodeAuditHead, "audit_head", "Audit log tree head", Text),
			newField(NodeLease, "lease", "Lease", Text),
			newField(NodeProtocol, "protocol", "Protocol", Integer)}, slices.Concat(serviceFields(), rolloutFields(),
			[]*Field{newField(NodeEnrollment, "enrollment", "Enrollment", Text),
				newField(NodeImportedAt, "imported_at", "Imported", Instant),
				newField(NodeRecoveredAt, "recovered_at", "Recovered", Instant)})...)}
}

// LostNodeID returns the record ID of a lost node: a replica that joined after a restored backup, and was recorded again.
func LostNodeID(n NodeID) RecordID { return HashID(sha256.Sum256(fmt.Appendf(nil, "lost node %d", n))) }

// LostNodeOp returns the op that records a lost node again, with the status active or removed.
func LostNodeOp(n NodeID, site, status string) Op {
	return Op{Kind: OpCreate, Entity: EntityNode, Record: LostNodeID(n), Cells: []Input{
		{Field: NodeNumber, Value: IntegerValue(int64(n))},
		{Field: NodeSite, Value: TextValue(site)},
		{Field: NodeRole, Value: ChoiceValue("replica")},
		{Field: NodeStatus, Value: ChoiceValue(status)},
	}}
}

// IsLostNode reports whether [LostNodeOp] created the node's record. Such a node is older than its record.
func IsLostNode(node *Record) bool {
	return node.ID == LostNodeID(NodeID(node.Value(NodeNumber).Int()))
}

// JoinRev returns a revision before which the node had no data. That is 0 for a lost node.
func JoinRev(node *Record) Rev {
	if IsLostNode(node) {
		return 0
	}
	return node.Entered
}

// LastImportRev returns a revision that follows everything that was imported from the node's second copy, or 0.
func LastImportRev(node *Record) Rev {
	if c := node.Cell(NodeImportedAt); c != nil {
		return c.Stamp.Rev
	}
	return 0
}

// Fields of a join token.
const (
	JoinTokenID     FieldID = 16
	JoinTokenHash   FieldID = 17 // hex SHA-256; the secret itself is never stored
	JoinTokenSite   FieldID = 18
	JoinTokenRole   FieldID = 19
	JoinTokenUntil  FieldID = 20
	JoinTokenStatus FieldID = 21  // open, used, revoked
	JoinTokenURL    FieldID = 305 // the URL that the node must have; empty: it declares its own
)

// JoinRoles are the roles in which a token can let a node join.
var JoinRoles = []string{"replica", "relay", "master", "nonvoter"}

// JoinActorPrefix returns how the creator of a node's record begins, if the node joined with the given token.
func JoinActorPrefix(tokenID string) string { return "join:" + tokenID + ":" }

func joinTokenEntity() *Entity {
	return &Entity{ID: EntityJoinToken, Name: "join_token", Label: "Join token", Plural: "Join tokens",
		Home: HomeHeadOffice, Scope: ScopeCompany, System: true, Title: []string{"token"},
		properties: SystemProperties{AffectsDecisions: true},
		Fields: []*Field{
			newField(JoinTokenID, "token", "Token", Text).with(unique),
			newField(JoinTokenHash, "hash", "Hash", Text).with(required),
			newField(JoinTokenSite, "site", "Site", Text).with(required),
			newField(JoinTokenRole, "role", "Role", Choice).with(required).with(options(JoinRoles...)),
			newField(JoinTokenUntil, "until", "Valid until", Instant).with(required),
			newField(JoinTokenStatus, "status", "Status", Choice).with(options("open", "used", "revoked")),
			newField(JoinTokenURL, "url", "URL", Text)}}
}

// ReplaceNodeAdvice ends the message of an error from which a node may not recover.
const ReplaceNodeAdvice = "keep the data directory, which may have the only copy of unsent edits, " +
	"and follow docs/operations/cluster.md#replace-a-replica"
