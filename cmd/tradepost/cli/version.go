package cli

import (
	"runtime"

	"github.com/tradepost-crm/tradepost/syncproto"
)

// VersionOutput is the output of tradepost version.
type VersionOutput struct {
	SchemaVersion int    `json:"schema_version"`
	Version       string `json:"version"`
	Protocol      int    `json:"protocol"`
	Go            string `json:"go"`
	Platform      string `json:"platform"`
}

// BuildInfo describes this build.
func BuildInfo(c *Env) VersionOutput {
	return VersionOutput{SchemaVersion, c.Version, int(syncproto.MaxVersion), runtime.Version(), runtime.GOOS + "/" + runtime.GOARCH}
}
