package wan

import (
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	maxSites = 1000
	maxRTT   = 10 * time.Minute
)

// ParseMatrix reads round-trip times in milliseconds from CSV in one of two formats:
//
//	region,oslo,pune       from,to,rtt_ms
//	oslo,0.3,141.5         oslo,pune,141.5
//	pune,140.9,0.2         pune,oslo,140.9
//
// Each row is the origin of the measurement. An empty cell or a missing line means that the pair was not
// measured: it defaults to the value of the opposite direction, or to 0.3 ms within a site. A pair
// measured in neither direction stays [Unknown]. Lines that begin with # are comments.
//
// Every error starts with name, usually the file name, followed by the line and column if known. It is an
// error to have more than 1000 sites, a time over 10 minutes, or a time of 0 between two sites.
func ParseMatrix(r io.Reader, name string) (*Matrix, error) {
	p := &parser{csv: csv.NewReader(r), file: name}
	p.csv.Comment = '#'
	p.csv.FieldsPerRecord = -1
	p.csv.TrimLeadingSpace = true
	m, err := p.readMatrix()
	if err != nil {
		return nil, fmt.Errorf("wan: %w", err)
	}
	return m, nil
}

type parser struct {
	csv       *csv.Reader
	file      string
	m         Matrix
	siteIndex map[string]int // folded name to index of site
}

// readRecord returns the next CSV record with its fields trimmed, or io.EOF.
func (p *parser) readRecord() ([]string, error) {
	rec, err := p.csv.Read()
	if parseErr, ok := errors.AsType[*csv.ParseError](err); ok {
		return nil, fmt.Errorf("%s:%d:%d: %w", p.file, parseErr.Line, parseErr.Column, parseErr.Err)
	}
	if err != nil && err != io.EOF {
		return nil, fmt.Errorf("%s: %w", p.file, err)
	}
	for i := range rec {
		rec[i] = strings.TrimSpace(strings.TrimPrefix(rec[i], "\ufeff"))
	}
	return rec, err
}

// errorf returns an error positioned at field i of the last record read.
func (p *parser) errorf(i int, format string, args ...any) error {
	line, column := p.csv.FieldPos(i)
	return fmt.Errorf("%s:%d:%d: %s", p.file, line, column, fmt.Sprintf(format, args...))
}

func (p *parser) readMatrix() (*Matrix, error) {
	p.siteIndex = map[string]int{}
	header, err := p.readRecord()
	if err == io.EOF {
		return nil, fmt.Errorf("%s: no header line", p.file)
	}
	if err != nil {
		return nil, err
	}
	read := p.readSquare
	if slices.Equal(header, []string{"from", "to", "rtt_ms"}) {
		read = p.readPairs
	}
	if err := read(header); err != nil {
		return nil, err
	}
	return p.fillMissing()
}

func (p *parser) readSquare(header []string) error {
	for i, name := range header[1:] {
		if _, ok := p.siteIndex[fold(name)]; ok {
			return p.errorf(i+1, "column %q appears twice", name)
		}
		if _, err := p.findOrAddSite(i+1, name); err != nil {
			return err
		}
	}
	seenRows := map[int]bool{}
	for {
		rec, err := p.readRecord()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		if err := p.readRow(rec, len(header), seenRows); err != nil {
			return err
		}
	}
}

func (p *parser) readRow(rec []string, width int, seenRows map[int]bool) error {
	from, ok := p.siteIndex[fold(rec[0])]
	switch {
	case !ok:
		return p.errorf(0, "row %q has no column of that name", rec[0])
	case seenRows[from]:
		return p.errorf(0, "row %q appears twice", rec[0])
	case len(rec) != width:
		return p.errorf(len(rec)-1, "row %q ends after %d fields, want %d as in the header", rec[0], len(rec), width)
	}
	seenRows[from] = true
	for to, cell := range rec[1:] {
		rtt, err := p.rtt(to+1, cell, from == to)
		if err != nil {
			return err
		}
		p.m.rtt[from][to] = rtt
	}
	return nil
}

func (p *parser) readPairs([]string) error {
	for {
		rec, err := p.readRecord()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		if err := p.readPair(rec); err != nil {
			return err
		}
	}
}

func (p *parser) readPair(rec []string) error {
	if len(rec) != 3 {
		return p.errorf(len(rec)-1, "%d fields, want from,to,rtt_ms", len(rec))
	}
	from, err := p.findOrAddSite(0, rec[0])
	if err != nil {
		return err
	}
	to, err := p.findOrAddSite(1, rec[1])
	if err != nil {
		return err
	}
	rtt, err := p.rtt(2, rec[2], from == to)
	if err != nil {
		return err
	}
	if p.m.rtt[from][to] != Unknown {
		return p.errorf(0, "%s to %s appears twice", rec[0], rec[1])
	}
	p.m.rtt[from][to] = rtt
	return nil
}

// findOrAddSite returns the index of the site named in field i, adding the site if it is new.
func (p *parser) findOrAddSite(i int, name string) (int, error) {
	if index, ok := p.siteIndex[fold(name)]; ok {
		return index, nil
	}
	if name == "" {
		return 0, p.errorf(i, "missing site name")
	}
	index := len(p.m.Sites)
	if index == maxSites {
		return 0, p.errorf(i, "more than %d sites", maxSites)
	}
	p.siteIndex[fold(name)] = index
	p.m.Sites = append(p.m.Sites, Site{Name: name, City: name})
	for j := range p.m.rtt {
		p.m.rtt[j] = append(p.m.rtt[j], Unknown)
	}
	p.m.rtt = append(p.m.rtt, slices.Repeat([]time.Duration{Unknown}, index+1))
	return index, nil
}

// rtt returns the round trip in field i, Unknown if the cell is empty.
func (p *parser) rtt(i int, cell string, local bool) (time.Duration, error) {
	if cell == "" {
		return Unknown, nil
	}
	ms, err := strconv.ParseFloat(cell, 64)
	limit := float64(maxRTT / time.Millisecond)
	switch {
	case err != nil || math.IsNaN(ms):
		return 0, p.errorf(i, "round trip %q is not a number of milliseconds", cell)
	case ms < 0:
		return 0, p.errorf(i, "round trip %q is negative", cell)
	case ms < 0.001 && !local:
		return 0, p.errorf(i, "round trip %q is too short for two different sites; leave the cell empty if it was not measured", cell)
	case ms > limit:
		return 0, p.errorf(i, "round trip %q is over %.0f ms", cell, limit)
	}
	return durationFromMillis(ms), nil
}

// fillMissing fills in missing values from the opposite direction, or with the default within a site, and
// returns the finished matrix.
func (p *parser) fillMissing() (*Matrix, error) {
	if len(p.m.Sites) == 0 {
		return nil, fmt.Errorf("%s: no sites", p.file)
	}
	for i := range p.m.Sites {
		if p.m.rtt[i][i] == Unknown {
			p.m.rtt[i][i] = defaultLocalRTT
		}
		for j := range i {
			forward, reverse := &p.m.rtt[i][j], &p.m.rtt[j][i]
			switch {
			case *forward == Unknown:
				*forward = *reverse
			case *reverse == Unknown:
				*reverse = *forward
			}
		}
	}
	p.m.index = p.siteIndex
	return &p.m, nil
}
