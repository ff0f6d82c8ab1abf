// Package topology describes which nodes run where. [Steps] lists the changes that turn one [Fleet] into another, and
// [Check] verifies that each of them is safe. The package is pure: it changes no nodes.
package topology
