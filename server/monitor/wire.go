package monitor

import (
	"bufio"
	"compress/gzip"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"regexp"
	"slices"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/gzippool"
)

const (
	// maxExchangeSize is the maximum size of one message, in bytes of JSON.
	maxExchangeSize = 8 << 20
	// maxReportSize is the maximum size of one report, in bytes of JSON. Larger reports are dropped to keep
	// forwarded messages small.
	maxReportSize = 10 << 10
	// maxProblems limits the metric series that one report can create.
	maxProblems = 16
)

// WriteReports writes list as a gzipped JSON array.
func WriteReports(c io.Writer, list []Report) error {
	w := bufio.NewWriter(c) // each of gzip's small writes would be a packet
	return errors.Join(gzippool.WriteJSON(w, list), w.Flush())
}

// ReadReports decodes the reports one at a time to limit memory use, because a peer can send reports for
// any number of made-up nodes. It keeps only the last report of each known node.
func ReadReports(c io.Reader, known map[crm.NodeID]bool) ([]Report, error) {
	z, err := gzip.NewReader(c)
	if err != nil {
		return nil, err
	}
	z.Multistream(false) // otherwise the reader would wait for a second gzip stream
	d := json.NewDecoder(io.LimitReader(z, maxExchangeSize))
	if _, err := d.Token(); err != nil {
		return nil, err
	}
	latest := map[crm.NodeID]Report{}
	for d.More() {
		var text json.RawMessage
		if err := d.Decode(&text); err != nil {
			return nil, err
		}
		if len(text) > maxReportSize {
			continue
		}
		var report Report
		if err := json.Unmarshal(text, &report); err != nil {
			return nil, err
		}
		if known[report.Node] {
			report.Health.Problems = validProblems(report.Health.Problems)
			latest[report.Node] = report
		}
	}
	_, err = d.Token()
	return slices.Collect(maps.Values(latest)), err
}

var codePattern = regexp.MustCompile(`^[a-z0-9_/]{1,40}$`)

func validProblems(list []api.NodeProblem) []api.NodeProblem {
	list = slices.DeleteFunc(list, func(p api.NodeProblem) bool { return !codePattern.MatchString(string(p.Code)) })
	return list[:min(len(list), maxProblems)]
}
