// Package errcode is the catalog of error codes. It defines the HTTP status and the CLI exit code for each
// one, and docs/reference/errors.md is generated from it.
//
// Each package declares constants for the codes that it returns. A test checks that the constants and the
// catalog agree.
package errcode

import (
	"iter"

	"github.com/tradepost-crm/tradepost/crm"
)

// The exit codes of the CLI. Scripts rely on them: never renumber.
const (
	ExitFailed      = 1
	ExitNeedsReview = 2  // only with --detailed-exitcode
	ExitUsage       = 64 // invalid flag, argument or input file
	ExitUnavailable = 69 // the node or a quorum is unreachable; nothing was changed
	ExitDeadline    = 75 // timed out; the operation may still complete
	ExitDenied      = 77
)

// Info describes an error code.
type Info struct {
	Code    crm.Code
	Status  int    // HTTP status; 0 if the API does not return the code as an error
	Exit    int    // exit code of the CLI; 0 if no command fails with this code
	Meaning string // a Markdown sentence
	Remedy  string // Markdown sentences that say what to do
}

// A Group is a section of the catalog.
type Group struct {
	Title string
	Codes []Info
}

// All yields the entries in catalog order.
func All() iter.Seq[Info] {
	return func(yield func(Info) bool) {
		for _, g := range Catalog {
			for _, info := range g.Codes {
				if !yield(info) {
					return
				}
			}
		}
	}
}

var byCode = func() map[crm.Code]Info {
	m := map[crm.Code]Info{}
	for info := range All() {
		m[info.Code] = info
	}
	return m
}()

// Lookup returns the catalog entry of code, or the zero Info if there is none.
func Lookup(code crm.Code) Info { return byCode[code] }
