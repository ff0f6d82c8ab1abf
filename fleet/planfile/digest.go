package planfile

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"maps"
	"slices"

	"github.com/tradepost-crm/tradepost/fleet/topology"
)

// SetDigests stores the digests in the plan. They detect accidental edits, not tampering, since anyone can
// recompute them.
func (p *Plan) SetDigests() (err error) {
	p.Digest, p.MemberDigests, err = p.digests()
	return err
}

// digests returns the SHA-256 of the plan without its digests, and a short SHA-256 prefix for each
// top-level JSON member.
func (p *Plan) digests() (string, map[string]string, error) {
	cleared := *p
	cleared.Digest, cleared.MemberDigests = "", nil
	text, err := json.Marshal(cleared)
	if err != nil {
		return "", nil, err
	}
	var members map[string]json.RawMessage
	if err := json.Unmarshal(text, &members); err != nil {
		return "", nil, err
	}
	parts := map[string]string{}
	for name, value := range members {
		sum := sha256.Sum256(value)
		parts[name] = hex.EncodeToString(sum[:4])
	}
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:]), parts, nil
}

// EditedMembers returns the top-level JSON members that were modified after the plan was generated, or nil
// if it is intact. White space and member order are ignored.
func (p *Plan) EditedMembers() []string {
	digest, parts, err := p.digests()
	if err == nil && digest == p.Digest {
		return nil
	}
	all := topology.Union(slices.Collect(maps.Keys(parts)), slices.Collect(maps.Keys(p.MemberDigests)))
	if edited := slices.DeleteFunc(all, func(name string) bool { return parts[name] == p.MemberDigests[name] }); len(edited) > 0 {
		return edited
	}
	return []string{"digest"}
}
