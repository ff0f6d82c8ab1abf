// Package fieldcrypt encrypts individual field values, so that a copy on disk or on the network is
// unreadable without keys that are stored elsewhere. It also supports destroying the key of a single
// record on every node.
//
// Keys are not stored. They are derived from a [Root]:
//
//	territory key = HMAC-SHA-256(root seed, territory)
//	record key    = the leaf of the root's tree at a hash of the record ID
//	value key     = HMAC-SHA-256(territory key, record key)
//
// Both halves are required. A node receives the keys of the territories that it holds, and the tree, which
// is the same on all nodes. As a result, a new record has a key immediately, even offline; a replica
// cannot decrypt other territories; and one change to the tree destroys a record's key in all territories.
//
// The tree is the construction of Goldreich, Goldwasser and Micali ("How to construct random functions",
// Journal of the ACM 33, 1986): each child is the SHA-256 of its parent and its index. Destroying a
// record's key punctures the tree (Boneh and Waters, "Constrained pseudorandom functions and their
// applications", ASIACRYPT 2013): the nodes on the path to its leaf are replaced by their other children,
// from which the leaf cannot be derived. Each node has 4 children. With 2, deriving a key would take twice
// as many hashes; with 16, a puncture would take three times as many bytes.
//
// Security when the territory key is known but the leaf is not requires HMAC to be a pseudorandom function
// when keyed by its message. Backendal, Bellare, Günther and Scarlata show this ("When messages are keys",
// CRYPTO 2023).
//
// Values are encrypted with AES-256-GCM (NIST SP 800-38D). Random nonces are safe because a key encrypts
// only the few values of one record. The package uses the standard library because Tink keysets hold
// random keys, not derived ones.
//
// All functions are pure apart from randomness. A [Ring] is immutable.
package fieldcrypt
