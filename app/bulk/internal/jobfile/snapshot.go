package jobfile

import "github.com/tradepost-crm/tradepost/internal/blob"

// A Version orders the states of a job across masters. It is zero for a job that is not in the masters' queue.
type Version struct {
	Lease int `json:"lease"` // number of the lease under which the state was written
	Saves int `json:"saves"` // how often a holder has written job.json
}

// DataFiles are the files of a job besides job.json, in the order in which a segment has them.
var DataFiles = [...]string{MassPlan, Fixes, EditLog, FailedRows, TentativeResults}

// Sizes has the bytes of plaintext of each of DataFiles.
type Sizes [len(DataFiles)]int64

// Total returns the sum of the sizes.
func (s Sizes) Total() (n int64) {
	for _, size := range s {
		n += size
	}
	return n
}

// A Snapshot names the blobs from which any master can rebuild a job's directory. It is a field of the job's record.
type Snapshot struct {
	Timeline   uint64    `json:"timeline"`
	Number     int       `json:"number"` // counts the job's snapshots in the timeline
	Version    Version   `json:"version"`
	Generation Version   `json:"generation"`
	Upload     blob.ID   `json:"upload,omitzero"`
	Segments   []Segment `json:"segments,omitempty"` // none at a single master
}

// A Segment is an encrypted blob with job.json, followed by what each file has gained since the previous segment.
type Segment struct {
	Blob       blob.ID `json:"blob"`
	StateBytes int64   `json:"state_bytes"`
	Ends       Sizes   `json:"ends"`
}

// Exists reports whether a job can be rebuilt from s.
func (s Snapshot) Exists() bool { return len(s.Segments) > 0 }

// Blobs returns the upload, if any, and the segments.
func (s Snapshot) Blobs() (ids []blob.ID) {
	if s.Upload != (blob.ID{}) {
		ids = append(ids, s.Upload)
	}
	for _, seg := range s.Segments {
		ids = append(ids, seg.Blob)
	}
	return ids
}

// Starts returns the offsets in the files at which segment i begins.
func (s Snapshot) Starts(i int) Sizes {
	if i == 0 {
		return Sizes{}
	}
	return s.Segments[i-1].Ends
}

// Reusable returns how many segments the next snapshot keeps. Its new segment replaces the rest, so that each has more
// than twice the bytes of the next, and their number is logarithmic in the size of the files.
func (s Snapshot) Reusable(generation Version, sizes Sizes) int {
	n := len(s.Segments)
	for i, end := range s.Starts(n) {
		if generation != s.Generation || sizes[i] < end || DataFiles[i] == MassPlan && sizes[i] != end {
			return 0
		}
	}
	for ; n > 0; n-- {
		if start, end := s.Starts(n-1).Total(), s.Starts(n).Total(); end-start > 2*(sizes.Total()-end) {
			break
		}
	}
	return n
}
