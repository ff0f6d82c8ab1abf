//go:build grafana

// Command gen writes the dashboards into the current directory: run go generate ./configs/grafana.
// The build tag keeps the SDK, which is slow to compile, out of go build ./... and make test.
package main

import (
	"log"
	"os"

	"github.com/tradepost-crm/tradepost/configs/grafana"
)

func main() {
	for _, d := range grafana.Dashboards() {
		text, err := render(d)
		if err == nil {
			err = os.WriteFile(d.FileName(), text, 0o644)
		}
		if err != nil {
			log.Fatal(err)
		}
	}
}
