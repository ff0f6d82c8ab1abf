// Package identity lets people in. A [Gate] knows a user by what he proves: a password, with a code
// of his telephone if he has that, a passkey, or the word of an OpenID provider. It makes the
// session by which this node knows him from then on, and changes his credentials.
//
// Credentials are records of the territory that every node has. So a branch that is cut off lets
// its people in, and a password that was changed there reaches the others as any edit does. This
// package alone reads them: no Reader that is made for people shows them.
//
// What was begun and not finished, as a passkey's challenge, and how often somebody has guessed
// are in memory, at this node.
//
// A Gate may be used by several goroutines at once and starts none.
package identity
