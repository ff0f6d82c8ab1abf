// Package keyring keeps the keyring of a node (see package fieldcrypt): a master's in a file, encrypted
// under a key that lies elsewhere; a replica's in memory only. It gives each node below what that
// may have, and takes what the node above gives.
package keyring
