// Package datadir manages a node's data directory: its identity, its lock, and the atomic replacement of a
// master's files. The directory contains:
//
//	node.json             the node's identity; written last, so it marks the directory as complete
//	tradepost.yaml        the node's settings
//	ca.crt  ca.key        the cluster's CA; only masters have the key
//	node.crt  node.key    the node's certificate and private key
//	gossip.key            the gossip key that the node joined with
//	gossip.ring           masters: later gossip keys
//	tokens.json           hashes of the HTTP API's bearer tokens
//	admin.token           the first bearer token, for the CLI on this machine
//	address.txt           the IP address of the URL, if the machine itself has had it
//	start.txt             the setup or sign-in link of the last start
//	*.last-good           the configuration files that the node last ran with
//	start.failed          exists between a start that refused the configuration and the next one
//	lease.json            replicas: the offline lease, which limits how long cached permissions are valid
//	uses.json             when each service account last used this node
//	crashes               the background work that is running, or that crashes have interrupted
//	clock.json            the last known time, to detect a wrong system clock
//	columns.json          the report columns to load at start
//	erased                the list of erased persons, whom a restore erases again
//	blobs/                file content
//	bucket.json           masters with a bucket: where the file content is
//	audit/                the node's audit log
//	audit-archive/        a master's copies of the other nodes' audit logs
//	journal.db  base.db   replicas: pending edits and committed records
//	master.db  raft/      masters: committed records and the Raft log
//	*.db.wal0, 1          each database's write-ahead log, until a clean stop
//	encrypted/            replicas with disk encryption: the encrypted directory
//	encryption.json       replicas with disk encryption: the wrapped key of that directory
//
// With disk encryption, encrypted/ holds the databases, blobs/, the audit log, tokens.json, lease.json and uses.json.
package datadir
