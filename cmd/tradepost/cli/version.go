package cli

import (
	"runtime"

	"github.com/tradepost-crm/tradepost/syncproto"
)

// VersionText is the output of tradepost version.
type VersionText struct {
	SchemaVersion int    `json:"schema_version"`
	Version       string `json:"version"`
	Protocol      int    `json:"protocol"`
	Go            string `json:"go"`
	Platform      string `json:"platform"`
}

// BuildInfo describes this build.
func BuildInfo(c *Env) VersionText {
	return VersionText{SchemaVersion, c.Version, int(syncproto.MaxVersion), runtime.Version(), runtime.GOOS + "/" + runtime.GOARCH}
}
