// Package disclosure defines the documents that a data subject receives: the [Export] of their data and the [Receipt]
// for an erasure. Package privacy produces them.
package disclosure
