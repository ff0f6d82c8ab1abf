// Package privacy holds the use cases of data protection: finding, exporting and erasing a person,
// retention rules, re-encryption, and reading the audit log. Their pure parts are in crm/privacy.
package privacy
