// Package businesshours counts working time: when is an answer due that was promised within
// eight working hours, where the office closes at noon on Saturdays and the clocks go
// forward on Sunday?
//
// A Calendar is built from texts that a record holds, also of how the time zone
// changes, and never asks the machine for a time zone: branch and masters come to the
// same moment, whatever their systems know.
package businesshours
