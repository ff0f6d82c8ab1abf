package crm

import "strings"

// Fields of a user that hold their [Generation]. Only the decision sets them.
const (
	UserSessionGeneration    FieldID = 32
	UserCredentialGeneration FieldID = 33
)

// CodeCredentialRevoked means that a concurrent revocation has invalidated a new credential.
const CodeCredentialRevoked Code = "credential_revoked"

// A Generation identifies the revocations that a user has had. Sessions, tokens and credentials carry the
// generation that they were created in, so their validity depends on no clock. The strings are opaque, are
// never reused, and are empty until the first revocation.
type Generation struct {
	Credentials string // changes with every reset; a credential is valid only while it has this value
	Admin       string // changes with every revocation that the user did not make
	Latest      string // changes with every revocation
	Repeated    string // changes when restored masters repeat a branch's revocation; ends sessions, and voids no credential

	// SetAtBranch is true if a branch or a site manager has created a credential, or an invitation has led to a branch,
	// since the last reset at a master. They may then hold any of the user's credentials, because one is enough to add
	// others. It only restricts; it never authorizes an edit.
	SetAtBranch bool
}

const setAtBranchSuffix = ".branch"

// GenerationOf returns the generation of a user record.
func GenerationOf(user *Record) Generation {
	sessions, setAtBranch := strings.CutSuffix(user.Value(UserSessionGeneration).Str(), setAtBranchSuffix)
	g := ParseSessionGeneration(sessions)
	g.Credentials, g.SetAtBranch = user.Value(UserCredentialGeneration).Str(), setAtBranch
	return g
}

// Sessions returns the value that sessions and tokens carry. They are valid only while it is unchanged.
func (g Generation) Sessions() string {
	if g.Repeated == "" {
		return g.Chain()
	}
	return g.Chain() + "+" + g.Repeated
}

// Chain returns the value from which the next generation is computed, and which the author of a new credential must
// have seen.
func (g Generation) Chain() string {
	if g.Latest == "" {
		return ""
	}
	return g.Admin + "." + g.Latest
}

// ParseSessionGeneration returns the parts of a generation that [Generation.Sessions] holds.
func ParseSessionGeneration(text string) (g Generation) {
	text, g.Repeated, _ = strings.Cut(text, "+")
	g.Admin, g.Latest, _ = strings.Cut(text, ".")
	return g
}

// Cells returns the values of the user's fields that store g.
func (g Generation) Cells() []Input {
	sessions := g.Sessions()
	if g.SetAtBranch {
		sessions += setAtBranchSuffix
	}
	return []Input{{Field: UserSessionGeneration, Value: TextValue(sessions)}, {Field: UserCredentialGeneration, Value: TextValue(g.Credentials)}}
}
