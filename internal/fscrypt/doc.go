// Package fscrypt implements disk encryption: it keeps a replica's data in a kernel-encrypted directory,
// so that a stolen machine reveals nothing.
//
//	encrypted/         all customer data; names and contents are encrypted
//	encryption.json    the wrapped directory key, and the ID of the key that wraps it
//
// The directory key is random, and the kernel has it only while the directory is unlocked. A [Key] unwraps
// it. The masters can derive the Key for each [KeyID], and send it to the node over the network or give it
// to an operator who reads it over the phone. A key disclosed that way is rotated afterwards
// ([Dir.Rekey]), which does not rewrite the files.
//
// The kernel does the encryption (fscrypt policy version 2, AES-256-XTS and AES-256-CTS) because bbolt
// memory-maps its file. The alternative would be to encrypt each page below bbolt, with space for a nonce
// and an authentication tag. fscrypt does not hide the number, sizes or timestamps of files, and does not
// detect tampering on disk. The checksums in package store and the masters' digests do.
package fscrypt
