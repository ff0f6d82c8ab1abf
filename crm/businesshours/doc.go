// Package businesshours does arithmetic on business time, such as finding the deadline that is eight
// business hours from now. It accounts for opening hours, holidays and daylight saving time.
//
// A Calendar is built from text stored in a record, including the time zone transitions, and never reads
// the system's time zone database. Replicas and masters therefore compute the same result even if their
// databases differ.
package businesshours
