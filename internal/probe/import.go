package probe

import (
	"context"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/wan"
)

// MaxImportBytes is the maximum size of an imported RTT file.
const MaxImportBytes = 4 << 20

// maxImportCells limits the values in that file, each of which takes far more memory than its text.
const maxImportCells = 100_000

// An rttImport is the RTT file that an admin last uploaded.
type rttImport struct {
	Serial int64     `json:"serial"` // a higher serial replaces a lower one; 0 if nothing was ever imported
	At     time.Time `json:"at,omitzero"`
	CSV    string    `json:"csv"` // empty if the import was cleared

	cells []wan.Cell
}

func (imported *rttImport) parse() error {
	if imported.CSV == "" {
		return nil
	}
	if strings.Count(imported.CSV, ",") > maxImportCells {
		const message = "the file has more than 100,000 values; remove the sites that you do not need"
		return &crm.Error{Code: crm.CodeInvalid, Op: "import round trips", Message: message}
	}
	m, err := wan.ParseMatrix(strings.NewReader(imported.CSV), "import")
	if err != nil {
		return &crm.Error{Code: crm.CodeInvalid, Op: "import round trips", Message: err.Error()}
	}
	for _, c := range m.Cells() {
		c.Source, c.At = wan.Imported, imported.At
		imported.cells = append(imported.cells, c)
	}
	return nil
}

// Import replaces the imported round-trip times with those in csv, in the format of [wan.ParseMatrix]; ""
// clears them. The error has code invalid for a malformed file, and not_found on a replica. Unreachable
// masters receive the import in a later round.
func (p *Prober) Import(ctx context.Context, csv string) error {
	if _, err := p.requireMaster(ctx, "import round trips"); err != nil {
		return err
	}
	imported := rttImport{Serial: p.cfg.Now().UnixMilli(), At: p.cfg.Now().UTC(), CSV: csv}
	if previous := p.importNewerThan(0); previous != nil {
		imported.Serial = max(imported.Serial, previous.Serial+1)
	}
	if err := p.storeImport(imported); err != nil {
		return err
	}
	return p.publish(ctx)
}

func (p *Prober) requireMaster(ctx context.Context, op string) (Directory, error) {
	dir, err := p.reloadDirectory(ctx)
	if err == nil && !dir.Nodes[p.cfg.Node].Master {
		err = &crm.Error{Code: crm.CodeNotFound, Op: op, Message: "a replica reports only its own links; send the request to a master"}
	}
	return dir, err
}

// storeImport makes f the current import, unless a newer one is known, and saves the state to disk.
func (p *Prober) storeImport(imported rttImport) error {
	if err := imported.parse(); err != nil {
		return err
	}
	p.updateState(func(s *state) {
		if imported.Serial > s.Import.Serial {
			s.Import = imported
		}
	})
	return p.save()
}

// importNewerThan returns the current import if its serial number is greater than serial, and otherwise
// nil.
func (p *Prober) importNewerThan(serial int64) *rttImport {
	p.mu.Lock()
	defer p.mu.Unlock()
	if imported := p.state.Import; imported.Serial > serial {
		return &imported
	}
	return nil
}
