package planfile

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"maps"
	"slices"

	"github.com/tradepost-crm/tradepost/crm/fleet/placement"
)

// seal writes the digests into the plan. They show a slip of the hand, not a forgery: anybody can compute them.
func (p *Plan) seal() (err error) {
	p.Digest, p.Parts, err = p.digests()
	return err
}

// digests returns the SHA-256 of the plan without its digests, and the beginning of that of each member.
func (p *Plan) digests() (string, map[string]string, error) {
	bare := *p
	bare.Digest, bare.Parts = "", nil
	text, err := json.Marshal(bare)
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

// Edited returns the members of the plan's JSON that are not as they were made; none if it is intact. White space
// and the order of members do not count.
func (p *Plan) Edited() []string {
	digest, parts, err := p.digests()
	if err == nil && digest == p.Digest {
		return nil
	}
	all := placement.Union(slices.Collect(maps.Keys(parts)), slices.Collect(maps.Keys(p.Parts)))
	if edited := slices.DeleteFunc(all, func(name string) bool { return parts[name] == p.Parts[name] }); len(edited) > 0 {
		return edited
	}
	return []string{"digest"}
}
