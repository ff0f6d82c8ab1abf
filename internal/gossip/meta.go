package gossip

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"unicode"
	"unicode/utf8"
)

// Maximum lengths of the strings in a Meta, in bytes. The largest announcement is 492 bytes; memberlist
// allows 512.
const (
	MaxRoleBytes    = 32
	MaxSiteBytes    = 64
	MaxAddressBytes = 128
)

// maxAnnouncementBytes is memberlist's size limit for a node's metadata.
const maxAnnouncementBytes = 512

// Meta is the metadata that a node announces. It holds no personal data or secrets. Strings are UTF-8
// without control characters.
type Meta struct {
	Node     uint32 // id in the cluster
	Role     string // for example "master" or "replica"; at most MaxRoleBytes
	Site     string // at most MaxSiteBytes
	SyncAddr string // address of the sync port; at most MaxAddressBytes
}

func (m Meta) validate() error {
	return announcement{Meta: m}.validate()
}

// An announcement is the metadata of a memberlist node:
//
//	│ version <1b> │ flags <1b> │ node <uvarint> │
//	│ len <1b> role │ len <1b> site │ len <1b> sync │ len <1b> gossip │
//
// Version is 1. Flag bit 0 says that the node is leaving; the other bits are 0.
// A node may announce a newer version only when every node understands it.
type announcement struct {
	Meta
	GossipAddr string // address of the gossip port; at most MaxAddressBytes
	Leaving    bool
}

const (
	announcementVersion = 1
	flagLeaving         = 1 << 0
)

var errMalformedAnnouncement = errors.New("malformed announcement")

func (a announcement) validate() error {
	for _, t := range a.stringFields() {
		if err := validateString(*t.text, t.limit); err != nil {
			return fmt.Errorf("%s: %w", t.name, err)
		}
	}
	return nil
}

// append encodes a, which must be valid.
func (a announcement) append(b []byte) []byte {
	var flags byte
	if a.Leaving {
		flags |= flagLeaving
	}
	b = append(b, announcementVersion, flags)
	b = binary.AppendUvarint(b, uint64(a.Node))
	for _, t := range a.stringFields() {
		b = append(b, byte(len(*t.text)))
		b = append(b, *t.text...)
	}
	return b
}

// parseAnnouncement decodes b. It accepts only the canonical encoding, so equal announcements have equal
// bytes. It does not retain b.
func parseAnnouncement(b []byte) (announcement, error) {
	var a announcement
	if len(b) < 3 || len(b) > maxAnnouncementBytes {
		return a, fmt.Errorf("%w: %d bytes", errMalformedAnnouncement, len(b))
	}
	if b[0] != announcementVersion || b[1]&^flagLeaving != 0 {
		return a, fmt.Errorf("%w: version %d, flags %#x", errMalformedAnnouncement, b[0], b[1])
	}
	a.Leaving = b[1]&flagLeaving != 0

	node, n := binary.Uvarint(b[2:])
	if n <= 0 || node > math.MaxUint32 || n != len(binary.AppendUvarint(nil, node)) {
		return a, fmt.Errorf("%w: node id", errMalformedAnnouncement)
	}
	a.Node = uint32(node)

	b = b[2+n:]
	for _, t := range a.stringFields() {
		if len(b) == 0 || len(b) < 1+int(b[0]) {
			return a, fmt.Errorf("%w: %s is truncated", errMalformedAnnouncement, t.name)
		}
		end := 1 + int(b[0])
		*t.text, b = string(b[1:end]), b[end:]
	}
	if len(b) != 0 {
		return a, fmt.Errorf("%w: %d trailing bytes", errMalformedAnnouncement, len(b))
	}
	if err := a.validate(); err != nil {
		return a, fmt.Errorf("%w: %w", errMalformedAnnouncement, err)
	}
	return a, nil
}

// A stringField is one string of an announcement with its limit in bytes.
type stringField struct {
	name  string
	text  *string
	limit int
}

// stringFields lists the strings of a in wire order.
func (a *announcement) stringFields() []stringField {
	return []stringField{
		{"role", &a.Role, MaxRoleBytes},
		{"site", &a.Site, MaxSiteBytes},
		{"sync", &a.SyncAddr, MaxAddressBytes},
		{"gossip", &a.GossipAddr, MaxAddressBytes},
	}
}

func validateString(s string, limit int) error {
	if len(s) > limit {
		return fmt.Errorf("%d bytes, at most %d allowed", len(s), limit)
	}
	if !utf8.ValidString(s) {
		return errors.New("not UTF-8")
	}
	for _, r := range s {
		if unicode.IsControl(r) {
			return errors.New("control character")
		}
	}
	return nil
}
