package probe

import (
	"context"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/wan"
)

// MaxImport bounds a file of round trips, in bytes.
const MaxImport = 4 << 20

// An imported is the file of round trips that an admin gave last.
type imported struct {
	Serial int64     `json:"serial"` // the higher one stands; 0: there never was one
	At     time.Time `json:"at,omitzero"`
	CSV    string    `json:"csv"` // empty: it was cleared

	cells []wan.Cell
}

func (f *imported) parse() error {
	if f.CSV == "" {
		return nil
	}
	m, err := wan.ParseMatrix(strings.NewReader(f.CSV), "import")
	if err != nil {
		return &crm.Error{Code: crm.CodeInvalid, Op: "import round trips", Message: err.Error()}
	}
	for _, c := range m.Cells() {
		c.Source, c.At = wan.Imported, f.At
		f.cells = append(f.cells, c)
	}
	return nil
}

// Import replaces the imported round trips by those of a file as [wan.ParseMatrix] reads it; "" clears them. The error
// is of code invalid for a bad file, and not_found at a replica. Masters that are away get it in a later round.
func (p *Prober) Import(ctx context.Context, csv string) error {
	if _, err := p.atMaster(ctx, "import round trips"); err != nil {
		return err
	}
	f := imported{Serial: p.cfg.Now().UnixMilli(), At: p.cfg.Now().UTC(), CSV: csv}
	if before := p.importAfter(0); before != nil {
		f.Serial = max(f.Serial, before.Serial+1)
	}
	if err := p.adopt(f); err != nil {
		return err
	}
	return p.publish(ctx)
}

func (p *Prober) atMaster(ctx context.Context, op string) (Directory, error) {
	dir, err := p.directory(ctx)
	if err == nil && !dir.Nodes[p.cfg.Node].Master {
		err = &crm.Error{Code: crm.CodeNotFound, Op: op, Message: "a branch speaks only of its own lines; ask a master"}
	}
	return dir, err
}

// adopt takes an import and saves it, unless a later one is known.
func (p *Prober) adopt(f imported) error {
	if err := f.parse(); err != nil {
		return err
	}
	p.change(func(s *state) {
		if f.Serial > s.Import.Serial {
			s.Import = f
		}
	})
	return p.save()
}

// importAfter returns the import, nil unless it is later than that with the serial.
func (p *Prober) importAfter(serial int64) *imported {
	p.mu.Lock()
	defer p.mu.Unlock()
	if f := p.known.Import; f.Serial > serial {
		return &f
	}
	return nil
}
