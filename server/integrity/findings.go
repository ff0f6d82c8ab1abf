package integrity

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/replica"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/blobsync"
)

// MasterFindings describes the damage in a master's database.
func MasterFindings(findings []store.Finding) []api.Finding {
	out := make([]api.Finding, 0, len(findings))
	for _, f := range findings {
		out = append(out, toAPIFinding("master", f))
	}
	return out
}

// ReplicaFindings describes the damage in a replica's base and journal.
func ReplicaFindings(findings []replica.Finding) []api.Finding {
	out := make([]api.Finding, 0, len(findings))
	for _, f := range findings {
		out = append(out, toAPIFinding(f.File, f.Finding))
	}
	return out
}

func toAPIFinding(file string, f store.Finding) api.Finding {
	out := api.Finding{Kind: file + "/" + f.Bucket, Item: f.Item, Message: f.Detail, Territory: f.Territory}
	if f.Territory != 0 {
		out.Bucket = &f.DigestBucket
	}
	return out
}

// ContentFindings describes damaged file content, sorted by the record that owns it.
func ContentFindings(damage blobsync.Damage) (findings []api.Finding) {
	for id, reason := range damage {
		findings = append(findings, api.Finding{Kind: "content", Item: id.Owner.String(), Message: reason + "; see docs/operations/files.md"})
	}
	slices.SortFunc(findings, func(a, b api.Finding) int { return strings.Compare(a.Item, b.Item) })
	return findings
}

// EncryptionFindings describes missing keys and corrupt encrypted values.
func EncryptionFindings(r fieldcrypt.Report) (out []api.Finding) {
	const kind = "encryption"
	for _, key := range r.MissingKeys() {
		out = append(out, api.Finding{Kind: kind, Item: key, Message: "the key is missing; stop a master and run `tradepost backup restore --keys-only`"})
	}
	if r.Corrupt > 0 {
		message := fmt.Sprintf("the encrypted value is corrupt (%d in total); enter it again", r.Corrupt)
		out = append(out, api.Finding{Kind: kind, Item: r.FirstCorrupt, Message: message})
	}
	if r.Orphaned > 0 {
		out = append(out, api.Finding{Kind: kind, Item: fmt.Sprintf("encrypted values: %d", r.Orphaned),
			Message: "the masters lack their key, which this node still has; " +
				"do not remove this node, and run `tradepost backup restore --keys-only` on a master"})
	}
	return out
}
