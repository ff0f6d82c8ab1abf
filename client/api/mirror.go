package api

import "time"

// Mirror is the settings of the PostgreSQL mirror.
type Mirror struct {
	URL            string `json:"url,omitempty" doc:"Such as postgres://user@host:5432/database. Responses omit the password."`
	Schema         string `json:"schema,omitempty" doc:"Schema for the tables; tradepost by default"`
	ServiceAccount string `json:"service_account,omitempty" doc:"Whose permissions apply; mirror by default"`
	CACertificate  string `json:"ca_certificate,omitempty" doc:"PEM certificates to trust instead of the system's"`
}

// MirrorInput sets up or changes the mirror. An omitted setting keeps its value, except that the password and the
// certificates are not kept for another server or user.
type MirrorInput struct {
	Mirror
	Password string `json:"password,omitempty" doc:"Overrides a password in the URL"`
	Role     string `json:"role,omitempty" doc:"Role of a service account that the mirror creates, or has created"`
}

// A MirrorState says what the mirror is doing.
type MirrorState string

// The states of the mirror.
const (
	MirrorOff       MirrorState = "off"
	MirrorCopying   MirrorState = "copying"
	MirrorFollowing MirrorState = "following"
	MirrorBehind    MirrorState = "behind" // by more than 5 seconds
	MirrorFailed    MirrorState = "failed" // it keeps retrying
)

// MirrorProgress says how current the mirror is.
type MirrorProgress struct {
	State      MirrorState `json:"state" enum:"off,copying,following,behind,failed"`
	SyncedAt   time.Time   `json:"synced_at,omitzero" doc:"The tables have every change from before this time"`
	Tables     int         `json:"tables"`
	TablesLeft int         `json:"tables_left" doc:"Tables that are still being copied"`
	RowsCopied int         `json:"rows_copied" doc:"Rows of the current or the last copy"`
	Error      string      `json:"error,omitempty"`
	Warnings   []string    `json:"warnings,omitempty"`
}

// MirrorStatus is the settings and the progress of the mirror.
type MirrorStatus struct {
	Mirror
	MirrorProgress
	LagSeconds float64 `json:"lag_seconds" doc:"A master that does not run the mirror reports 0 while it is following"`
}
