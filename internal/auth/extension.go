package auth

import (
	"crypto/hmac"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/binary"
	"fmt"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/digits"
)

// Limits of lease extensions.
const (
	MaxExtensionDays = 30 // how far ahead one code may reach
	// MaxOfflineDays is how long after its signing a lease can be extended to. The masters keep tombstones
	// and replaced encryption keys for that long.
	MaxOfflineDays = 90
	// MaxLeaseAnchors is the number of replicas whose anchors fit in a node record.
	MaxLeaseAnchors = 1000
)

// Error codes for a refused extension code.
const (
	CodeExtensionInvalid crm.Code = "extension_code_invalid" // mistyped, or not issued for this node's lease
	CodeExtensionUsed    crm.Code = "extension_code_used"    // valid, but it adds no time
)

const day = 24 * time.Hour

// A LeaseID identifies the lease that one replica holds. It is not secret.
type LeaseID struct {
	Node     crm.NodeID
	SignedAt time.Time // only whole seconds count
	// CountedDays is the lease's age before any correction, rounded up. It is 0 unless the replica asks for a correction.
	CountedDays uint16
}

// ID returns the lease's ID at a node. It asks for a correction if the lease is older than the node's time implies.
func (t *LeaseTimer) ID(node crm.NodeID, now time.Time) LeaseID {
	id := LeaseID{Node: node, SignedAt: t.SignedAt}
	if t.Age-t.minAge(now) > time.Hour {
		id.CountedDays = uint16(daysRoundedUp(t.Age + t.Corrected))
	}
	return id
}

// minAge returns the lowest age that a correction may set.
func (t *LeaseTimer) minAge(now time.Time) time.Duration { return max(t.Uptime, now.Sub(t.SignedAt)) }

func daysRoundedUp(d time.Duration) int { return int((d + day - 1) / day) }

// String returns 3 or 4 groups of 6 digits: the low 16 bits of the node, the Unix time, and CountedDays.
func (id LeaseID) String() string {
	b := binary.BigEndian.AppendUint16(nil, uint16(id.Node))
	return formatWithDays(binary.BigEndian.AppendUint32(b, uint32(id.SignedAt.Unix())), id.CountedDays)
}

// formatWithDays formats b as digits, with one more group unless days is 0.
func formatWithDays(b []byte, days uint16) string {
	if days != 0 {
		b = binary.BigEndian.AppendUint16(b, days)
	}
	return digits.Format(b)
}

// parseWithDays fills dst from the output of formatWithDays.
func parseWithDays(dst []byte, text string) (days uint16, err error) {
	if digits.Groups(text) <= len(dst)/2 {
		return 0, digits.Parse(dst, text)
	}
	b := make([]byte, len(dst)+2)
	err = digits.Parse(b, text)
	return binary.BigEndian.Uint16(b[copy(dst, b):]), err
}

// ParseLeaseID parses the ID of a lease of the given node. The error has crm.CodeInvalid if the text is
// mistyped or belongs to another node.
func ParseLeaseID(text string, node crm.NodeID) (LeaseID, error) {
	var b [6]byte
	countedDays, err := parseWithDays(b[:], text)
	if err != nil {
		return LeaseID{}, &crm.Error{Code: crm.CodeInvalid, Item: "lease_id", Message: err.Error()}
	}
	if binary.BigEndian.Uint16(b[:]) != uint16(node) {
		message := fmt.Sprintf("this is not a lease of node %d: check which branch is calling", node)
		return LeaseID{}, &crm.Error{Code: crm.CodeInvalid, Item: "lease_id", Message: message}
	}
	return LeaseID{node, time.Unix(int64(binary.BigEndian.Uint32(b[2:])), 0).UTC(), countedDays}, nil
}

// A chainLink is an element of the hash chain of one LeaseID. Link n is the extension code that allows edits
// until n days after the lease was signed, and its hash is link n-1. Link 0 is the anchor, which the signed
// lease contains. A replica can therefore verify every code but compute none. The scheme is PayWord (Rivest
// and Shamir, 1996).
type chainLink [10]byte

// masked encrypts or decrypts a link with its anchor, so that the holder of a code cannot change its correction.
func (link chainLink) masked(anchor []byte, correctionDays uint16) chainLink {
	mac := hmac.New(sha256.New, anchor)
	mac.Write(binary.BigEndian.AppendUint16(nil, correctionDays))
	subtle.XORBytes(link[:], link[:], mac.Sum(nil))
	return link
}

// hashInput binds link n to its lease and position, so that one guess cannot be tested against many links.
func (id LeaseID) hashInput(n int) []byte {
	return fmt.Appendf(nil, "tradepost lease extension/%d/%d/%d/", id.Node, id.SignedAt.Unix(), n)
}

// descend returns link to, given link from.
func (id LeaseID) descend(link chainLink, from, to int) chainLink {
	for n := from; n > to; n-- {
		sum := sha256.Sum256(append(id.hashInput(n), link[:]...))
		link = chainLink(sum[:])
	}
	return link
}

// link returns link n. The end of the chain is derived from the CA's key, which every master has.
func (ca *CA) link(id LeaseID, n int) (chainLink, error) {
	secret, err := ca.key.Bytes()
	if err != nil {
		return chainLink{}, fmt.Errorf("read the CA key: %w", err)
	}
	mac := hmac.New(sha256.New, secret)
	mac.Write(id.hashInput(MaxOfflineDays))
	return id.descend(chainLink(mac.Sum(nil)), MaxOfflineDays, n), nil
}

// LeaseAnchor returns the entry of [Lease.Anchors] with which a replica verifies extension codes.
func (ca *CA) LeaseAnchor(id LeaseID) ([]byte, error) {
	anchor, err := ca.link(id, 0)
	return anchor[:], err
}

// ExtensionCode returns a code of 5 groups of 6 digits that allows edits until the returned time: days from
// now, rounded up to a whole number of days since the lease was signed. The error has crm.CodeInvalid if
// days is not 1 to [MaxExtensionDays], or if the time is beyond [MaxOfflineDays]. If the replica has counted more
// days than have passed, a sixth group holds the difference as a correction.
func (ca *CA) ExtensionCode(id LeaseID, days int, now time.Time) (code string, until time.Time, err error) {
	invalid := func(item, format string, args ...any) (string, time.Time, error) {
		return "", time.Time{}, &crm.Error{Code: crm.CodeInvalid, Item: item, Message: fmt.Sprintf(format, args...)}
	}
	age := now.Sub(id.SignedAt)
	elapsedDays := daysRoundedUp(age)
	switch left := MaxOfflineDays - elapsedDays; {
	case days < 1 || days > MaxExtensionDays:
		return invalid("days", "an extension must be 1 to %d days", MaxExtensionDays)
	case age < -clockSkew:
		return invalid("lease_id", "the lease would date from %s, which is in the future: ask the branch to read the ID again", formatTime(id.SignedAt))
	case left < 1:
		return invalid("lease_id", "the lease dates from %s and cannot be extended beyond %d days: the branch must reconnect",
			formatTime(id.SignedAt), MaxOfflineDays)
	case days > left:
		return invalid("days", "a lease cannot be extended beyond %d days in total: request at most %d", MaxOfflineDays, left)
	}
	n := elapsedDays + days
	link, err := ca.link(id, n)
	anchor, correctionDays := id.descend(link, n, 0), uint16(max(0, int(id.CountedDays)-elapsedDays))
	link = link.masked(anchor[:], correctionDays)
	return formatWithDays(link[:], correctionDays), id.SignedAt.Add(time.Duration(n) * day), err
}

// VerifyExtension returns for how long after its signing the code extends the node's lease, and the code's correction of
// the lease's age. The error has [CodeExtensionInvalid].
func (t *LeaseTimer) VerifyExtension(id LeaseID, code string) (period, correction time.Duration, err error) {
	var link chainLink
	correctionDays, err := parseWithDays(link[:], code)
	if err != nil {
		return 0, 0, &crm.Error{Code: CodeExtensionInvalid, Item: "code", Message: err.Error()}
	}
	link = link.masked(t.Anchors[id.Node], correctionDays)
	for n := 1; n <= MaxOfflineDays; n++ {
		if anchor := id.descend(link, n, 0); hmac.Equal(anchor[:], t.Anchors[id.Node]) {
			return time.Duration(n) * day, time.Duration(correctionDays) * day, nil
		}
	}
	message := fmt.Sprintf("the code was not issued for this branch's current lease: "+
		"ask head office for a code for lease ID %s", id)
	return 0, 0, &crm.Error{Code: CodeExtensionInvalid, Item: "code", Message: message}
}

// Extend applies an extension code at the node's time now. The error has [CodeExtensionInvalid], or
// [CodeExtensionUsed] if the code would add no time. After an error t is unchanged.
func (t *LeaseTimer) Extend(node crm.NodeID, site, code string, now time.Time) error {
	period, correction, err := t.VerifyExtension(t.ID(node, now), code)
	// A correction is a total, so it cannot apply twice or remove time that was counted after the code was issued.
	next := *t
	next.Extended, next.Corrected = period, max(t.Corrected, correction)
	next.Age = min(t.Age, max(t.Age-(next.Corrected-t.Corrected), t.minAge(now)))
	_, before := t.State(site)
	_, after := next.State(site)
	used := func(reason string) error {
		return &crm.Error{Code: CodeExtensionUsed, Item: "code", Message: reason + ": ask head office for a new code with more days"}
	}
	switch {
	case err != nil:
		return err
	case period == t.Extended && next.Age == t.Age:
		return used("the code was already used")
	case period <= next.Age:
		return used("the code has expired")
	case after <= before:
		return used("the lease already lasts at least as long as the code allows")
	}
	*t = next
	return nil
}
