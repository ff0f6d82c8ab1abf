// Package repo tests the repository itself: the layers of its packages and its documentation.
package repo
