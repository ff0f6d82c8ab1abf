// Package keyring stores a node's keyring (see package fieldcrypt). A master keeps it in a file, encrypted
// with a key that is stored separately. A replica keeps it in memory, and seals a copy. Each node fetches keys from
// upstream and serves its downstream nodes the keys that they are entitled to.
package keyring
