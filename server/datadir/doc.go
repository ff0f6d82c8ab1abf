// Package datadir manages a node's data directory: its identity, its lock, and the atomic
// replacement of a master's files. The directory contains:
//
//	node.json             who this node is; written last, so a directory without it is no node
//	ca.crt  ca.key        the cluster's CA; the key at masters only
//	node.crt  node.key    this node's certificate
//	gossip.key            the key of gossip that the node joined with
//	gossip.ring           of a master: those that came after it
//	tokens.json           bearer tokens of the HTTP API, hashed
//	admin.token           the first bearer token, for the CLI on this machine
//	lease.json            of a replica: until when it may rely on the rights that it has
//	uses.json             when each connector was served here last
//	erased                which persons were erased: a restore erases them again
//	audit/                who saw and did what at this node
//	journal.db  base.db   of a replica (DESIGN §5.4)
//	master.db  raft/      of a master (DESIGN §6)
//	vault/  vault.json    of a replica that encrypts its data: all from tokens.json on, but for admin.token, is in it
package datadir
