// Package privacy holds the use cases of data protection: finding, exporting and erasing a person, retention
// rules, re-encryption, and reading the audit log. The logic that needs no I/O is in crm/privacy.
package privacy
