package importer

import (
	"context"

	"github.com/tradepost-crm/tradepost/client/api"
)

// A Step imports the rows that one file has for one entity. A job runs its steps in order.
type Step interface {
	// Run is documented at [Plan.Run].
	Run(ctx context.Context, run Run) error
	// Reconciliation returns what is known before the first row is imported.
	Reconciliation() api.Reconciliation
	// FailedRowFormat returns how to write the step's problems.
	FailedRowFormat() FailedRowFormat
}

// A FailedRowFormat describes a CSV file of failed rows, apart from its [ErrorColumns].
type FailedRowFormat struct {
	Prefix    string // precedes the header
	Delimiter string // "" is a comma
	Header    []string
	Columns   []int // for each header, the index in Problem.Cells
}

// Reconciliation implements [Step].
func (p *Plan) Reconciliation() api.Reconciliation {
	return api.Reconciliation{File: p.file.Name, Entity: p.mapping.entity.Name, Read: p.Rows, NotKept: p.droppedColumns()}
}
