// Package privacy holds the use cases that protect personal data: erasure, retention rules, and
// the re-encryption of encrypted fields. Package crm/privacy plans the edits; this one commits them.
package privacy
