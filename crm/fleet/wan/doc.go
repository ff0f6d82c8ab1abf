// Package wan knows locations and the lines between them: what was measured on a line, as a [Link]; the round trips
// between all locations, as a [Matrix] that is read from a file or put together by [Assemble]; and 24 cities of the
// world to begin with. It measures nothing itself: package probe does.
package wan
