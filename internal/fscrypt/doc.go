// Package fscrypt keeps the data of a branch in a directory that the kernel encrypts, so that a
// machine that was carried off is worthless.
//
//	vault/        all that is about customers; names and contents are encrypted
//	vault.json    the key of that, encrypted under another one, and which that is
//
// The key of the directory is random, and is in the kernel only while the vault is open. What
// opens vault.json is a [Key]: the masters have it for each [Lock], and give it to the node over
// the network, or to a person who reads it over the telephone. Such a key has been heard, so the
// vault gets another lock afterwards ([Vault.Change]); its files stay as they are.
//
// The kernel does it (fscrypt, policy version 2, AES-256-XTS and AES-256-CTS) because bbolt maps
// its file into memory: pages would else have to be encrypted below it, one by one, with a place for
// nonces and a proof of each. What fscrypt does not hide are the number, the sizes and the times
// of the files, and it does not notice who changes bytes on the disk. The checksums of package
// store and the digests of the masters do.
package fscrypt
