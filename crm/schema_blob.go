package crm

import "iter"

// MaxBlob is the size limit of a record's blob, in bytes.
const MaxBlob = 4 << 30

// CodeFileUnavailable means that a node has a record but not yet its blob.
const CodeFileUnavailable Code = "file_unavailable"

// BlobFields declares that each record of an entity can own a blob: content that is stored and replicated outside
// the records. A node may have the blob if it may have the record.
type BlobFields struct {
	Hash FieldID `json:"hash"` // Text: the SHA-256 in hexadecimal; empty while there is no blob
	Size FieldID `json:"size"` // Integer: 1 to MaxBlob
	// OnDemand lets a site with a file cache download the blobs only when they are needed.
	OnDemand bool `json:"on_demand,omitempty"`
}

// BlobEntities yields the entities that have [BlobFields].
func (s *Schema) BlobEntities() iter.Seq[*Entity] {
	return func(yield func(*Entity) bool) {
		for _, e := range s.Entities {
			if e.Blob != nil && !yield(e) {
				return
			}
		}
	}
}
