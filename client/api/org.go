package api

import (
	"fmt"
	"regexp"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// Error codes of a host.
const (
	CodeOrgNotFound  crm.Code = "org_not_found"
	CodeOrgSuspended crm.Code = "org_suspended"
	CodeOrgMoved     crm.Code = "org_moved"
	CodeOrgState     crm.Code = "org_state"
	CodeOrgQuota     crm.Code = "org_quota_exceeded"
	CodeMisdirected  crm.Code = "misdirected"
)

// orgNamePattern excludes Punycode, which could imitate another name.
var orgNamePattern = regexp.MustCompile(`^[a-z0-9]+(-[a-z0-9]+)*$`)

// ValidateOrgName returns an error with code invalid unless name is safe as both a DNS label and a file name.
func ValidateOrgName(name string) error {
	if len(name) > 40 || !orgNamePattern.MatchString(name) {
		message := fmt.Sprintf("%.50q cannot be a subdomain; "+
			"use up to 40 lowercase letters and digits, with single hyphens between them", name)
		return &crm.Error{Code: crm.CodeInvalid, Item: "name", Message: message}
	}
	return nil
}

// An OrgState says whether a host serves an organization.
type OrgState string

// States of an organization.
const (
	OrgActive    OrgState = "active"
	OrgSuspended OrgState = "suspended"
	OrgMoving    OrgState = "moving" // stopped for a move that can still be canceled
	OrgMoved     OrgState = "moved"  // runs on another server
	OrgFailed    OrgState = "failed" // cannot be opened
)

// An Org is an organization at one host.
type Org struct {
	Name      string    `json:"name"`
	URL       string    `json:"url"`
	State     OrgState  `json:"state"`
	Reason    string    `json:"reason,omitempty"`   // why it is suspended or has failed
	Problems  []string  `json:"problems,omitempty"` // of an active organization, such as "branch lisbon: unreachable"
	Open      bool      `json:"open"`               // it is in memory
	CreatedAt time.Time `json:"created_at,omitzero"`
	Quota     OrgQuota  `json:"quota"`
	Usage     OrgUsage  `json:"usage"`
	Move      OrgMove   `json:"move,omitzero"` // the last move
}

// An OrgQuota limits an organization.
type OrgQuota struct {
	// Active users with a role in one hosted organization; 0 means no limit.
	Users int `json:"users" yaml:"users"`
	// MiB of records, history and attachments in one hosted organization; 0 means no limit.
	StorageMB int `json:"storage_mb" yaml:"storage_mb"`
	// HTTP requests per second to one hosted organization; 0 means no limit.
	RequestsPerSecond int `json:"requests_per_second" yaml:"requests_per_second"`
	// Open imports and mass updates in one hosted organization, and its background jobs that run at once;
	// 0 means no limit.
	Jobs int `json:"jobs" yaml:"jobs"`
}

// StorageBytes returns the storage quota in bytes.
func (q OrgQuota) StorageBytes() int64 { return int64(q.StorageMB) << 20 }

// Validate returns an error with code invalid unless every limit is between 0 and 100,000,000.
func (q OrgQuota) Validate() error {
	names := []string{"users", "storage_mb", "requests_per_second", "jobs"}
	for i, n := range []int{q.Users, q.StorageMB, q.RequestsPerSecond, q.Jobs} {
		if n < 0 || n > 100_000_000 {
			return &crm.Error{Code: crm.CodeInvalid, Item: names[i], Message: fmt.Sprintf("%d is out of range; use 1 to 100000000, or 0 for no limit", n)}
		}
	}
	return nil
}

// TimePerSecond returns how long each kind of costly request may run in each second: RequestsPerSecond milliseconds.
// 0 means no limit.
func (q OrgQuota) TimePerSecond() time.Duration {
	return time.Duration(q.RequestsPerSecond) * time.Millisecond
}

// OrgUsage is what an organization uses, as last measured.
type OrgUsage struct {
	Users        int   `json:"users"`
	StorageBytes int64 `json:"storage_bytes"`
	Jobs         int   `json:"jobs"`    // imports, mass updates and background jobs in progress
	Masters      int   `json:"masters"` // at this host and elsewhere

	BackupAt time.Time `json:"backup_at,omitzero"` // time of the last backup
	BackedUp bool      `json:"backed_up"`          // the last backup has every edit
}

// An OrgMove describes the move of an organization to or from a host.
type OrgMove struct {
	ID   string `json:"id"`             // chosen by the client, so that it can resume the move
	Sync string `json:"sync,omitempty"` // host:port to which the host forwards replicas
	URL  string `json:"url,omitempty"`  // base URL to which the host redirects browsers
}

// An OrgChange holds new settings of an organization. Nil fields keep their value or default.
type OrgChange struct {
	Users             *int    `json:"users,omitempty"`
	StorageMB         *int    `json:"storage_mb,omitempty"`
	RequestsPerSecond *int    `json:"requests_per_second,omitempty"`
	Jobs              *int    `json:"jobs,omitempty"`
	MovedSync         *string `json:"moved_sync,omitempty"` // see OrgMove
	MovedURL          *string `json:"moved_url,omitempty"`
}

// A NewOrg is a request to create an organization. Exactly one of Admin and JoinToken must be set.
type NewOrg struct {
	Name      string `json:"name"`                 // first label of its host name
	Admin     string `json:"admin,omitempty"`      // email address of the first admin
	JoinToken string `json:"join_token,omitempty"` // adds a master to an organization that runs at another host
	OrgChange
}

// An OrgInvitation is an organization with a single-use link for its first admin.
type OrgInvitation struct {
	Org
	Link      string    `json:"link,omitempty"`
	ExpiresAt time.Time `json:"expires_at,omitzero"`

	RecoveryKey string `json:"recovery_key,omitempty"` // only for a new organization; the host does not keep it
}
