// Package hostile tests that a branch and the built-in roles stay within their limits. It has only tests.
//
// A generator sends edits of every entity to a real cluster, with the certificate of a branch or the token
// of a user. An oracle compares the masters' records before and after each edit, and searches everything that
// the attacker receives for canary values. The oracle has its own classification of the entities, so that a
// mistake in the product's does not hide an escape. See docs/internals/testing.md.
package hostile
