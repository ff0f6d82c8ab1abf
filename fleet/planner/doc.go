// Package planner parses placement specs, generates plans from them, and explains those plans.
package planner
