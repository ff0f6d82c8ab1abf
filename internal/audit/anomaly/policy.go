package anomaly

import "strings"

// A Policy sets how many distinct records an actor may read per hour. Exceeding the quota raises an alert.
// At 1.5 times the quota the actor must re-authenticate, and at twice the quota they are blocked for the
// rest of the hour. A quota of 0 disables counting.
type Policy struct {
	Records         int `yaml:"records"`          // distinct records that a user may view per hour before an alert; 0 disables the quota
	Exports         int `yaml:"exports"`          // distinct records that a user may export per hour before an alert
	ServiceAccounts int `yaml:"service_accounts"` // the same quota for a service account, applied separately to reads and exports
}

// DefaultPolicy returns quotas above the normal use of the web app. A user who opens a list or a record every
// 10 seconds views up to 8,200 records in an hour. Smaller volumes are compared with the user's baseline.
func DefaultPolicy() Policy { return Policy{Records: 10_000, Exports: 10_000, ServiceAccounts: 20_000} }

// serviceAccountPrefix starts the actor name of a service account.
const serviceAccountPrefix = "service_account:"

// quota returns how many records the actor may view or export. The node operator has direct access to the
// disk, so their reads are not counted.
func (p Policy) quota(actor string, export bool) int {
	switch {
	case strings.HasPrefix(actor, serviceAccountPrefix):
		return p.ServiceAccounts
	case !strings.ContainsAny(actor, "@:"):
		return 0
	case export:
		return p.Exports
	}
	return p.Records
}
