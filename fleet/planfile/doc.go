// Package planfile parses placement specs, generates plans from them, and reads and writes plan files.
package planfile
