package api

import "time"

// A SyncState summarizes how a replica's sync with the masters is going.
type SyncState string

// The values of SyncState.
const (
	SyncUpToDate   SyncState = "up_to_date"  // nothing is waiting in either direction
	SyncCatchingUp SyncState = "catching_up" // something is waiting, and it is moving
	SyncStalled    SyncState = "stalled"     // the node connects, but something has not moved for two minutes
	SyncOffline    SyncState = "offline"     // disconnected for longer than a reconnect takes
)

// A SyncStatus is the state of a replica's sync, and the work that is left. Zero values are omitted.
type SyncStatus struct {
	State   SyncState `json:"state" enum:"up_to_date,catching_up,stalled,offline"`
	Stalled []string  `json:"stalled,omitempty" doc:"What does not move: records, edits, uploads or downloads"`

	Records   int         `json:"records,omitempty" doc:"Records left to receive"`
	Edits     int         `json:"edits,omitempty" doc:"Edits left to send"`
	Downloads FileBacklog `json:"downloads,omitzero" doc:"File content left to receive"`
	Uploads   FileBacklog `json:"uploads,omitzero" doc:"File content left to send"`

	BytesPerSecond   int64 `json:"bytes_per_second,omitempty" doc:"While catching up: the recent rate in the busier direction"`
	RemainingSeconds int64 `json:"remaining_seconds,omitempty" doc:"While catching up: the estimated time left, if known"`
}

// A FileBacklog is the file content that is waiting in one direction.
type FileBacklog struct {
	Files int   `json:"files"`
	Bytes int64 `json:"bytes"`
}

// A TrafficDay is a replica's traffic with other nodes on one day, in bytes. It includes TLS and an estimate of the
// packet headers and acknowledgments.
type TrafficDay struct {
	Date     string `json:"date" doc:"YYYY-MM-DD, in UTC"`
	Received int64  `json:"received"`
	Sent     int64  `json:"sent"`
}

// TrafficOn returns the entry for the UTC day of t. Its counts are 0 if days has none.
func TrafficOn(days []TrafficDay, t time.Time) TrafficDay {
	date := t.UTC().Format(time.DateOnly)
	for _, d := range days {
		if d.Date == date {
			return d
		}
	}
	return TrafficDay{Date: date}
}
