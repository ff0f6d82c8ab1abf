// Package planfile reads what is wanted of a fleet, as an admin writes it down, and writes and reads plans for it.
package planfile
