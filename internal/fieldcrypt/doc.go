// Package fieldcrypt encrypts single values of records so that who holds a copy of them, on a disk or
// on a wire, cannot read them without keys that are kept elsewhere, and makes it possible to
// destroy the key of one record everywhere.
//
// Keys are not stored, they follow from a [Root]:
//
//	territory key = HMAC-SHA-256(seed of the root, territory)
//	record key    = the leaf of the root's tree at a hash of the record's id
//	key of values = HMAC-SHA-256(territory key, record key)
//
// Both halves are needed. A node is given the territory keys of what it holds, and the tree,
// which is the same for all. So a record has a key at once, also offline; a branch opens nothing
// of other territories; and one record is forgotten in all territories by one change of the tree.
//
// The tree is that of Goldreich, Goldwasser and Micali ("How to construct random functions",
// Journal of the ACM 33, 1986): the children of a node are SHA-256 of it and their number. To
// forget a record is to puncture the tree (Boneh and Waters, "Constrained pseudorandom functions
// and their applications", ASIACRYPT 2013): the nodes on the way to its leaf are replaced by
// their other children, and from those nobody comes back. A node has 4 children: with 2, a key
// takes twice as many hashes; with 16, a puncture takes three times as many bytes.
//
// That HMAC is a pseudorandom function by its message too, if the territory key is known and the
// leaf is not, is shown by Backendal, Bellare, Günther and Scarlata ("When messages are keys",
// CRYPTO 2023).
//
// Values are sealed by AES-256-GCM (NIST SP 800-38D) with random nonces: a key seals the few
// values that one record ever has. Keysets of Tink hold keys that were drawn, not derived, so
// the standard library does it.
//
// All functions are pure apart from randomness. A [Ring] is never changed.
package fieldcrypt
