// Package web embeds the web app, which `make web` builds from the TypeScript in this directory.
package web

import (
	"embed"
	"io/fs"
)

//go:embed all:dist
var distFiles embed.FS

// Files returns the app's files: index.html and assets/. They are missing if the binary was built without
// the app.
func Files() fs.FS {
	sub, err := fs.Sub(distFiles, "dist")
	if err != nil {
		panic("web: " + err.Error()) // cannot happen: the directory is embedded
	}
	return sub
}
