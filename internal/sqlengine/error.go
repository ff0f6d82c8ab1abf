package sqlengine

import "fmt"

// An Error is a failure that the client can act on.
type Error struct {
	State   string // PostgreSQL's SQLSTATE code
	Message string
}

func (e *Error) Error() string { return e.Message }

// Errorf returns an *Error.
func Errorf(state, format string, args ...any) error {
	return &Error{state, fmt.Sprintf(format, args...)}
}

// SQLSTATE codes.
const (
	StateUnsupported  = "0A000"
	StateInvalidValue = "22023"

	stateCardinality    = "21000"
	stateOutOfRange     = "22003"
	stateDivisionByZero = "22012"
	stateInvalidText    = "22P02"
	stateReadOnly       = "25006"
	stateSyntax         = "42601"
	stateAmbiguous      = "42702"
	stateNoColumn       = "42703"
	stateGrouping       = "42803"
	stateTypeMismatch   = "42804"
	stateNoFunction     = "42883"
	stateNoTable        = "42P01"
	stateOutOfMemory    = "53200"
	stateTooComplex     = "54001"
)

// fail abandons the current parse, compilation or function call. Each entry point defers catch.
func fail(state, format string, args ...any) { panic(Errorf(state, format, args...)) }

func unsupported(what string) { fail(StateUnsupported, "%s is not supported", what) }

func tooComplex() { fail(stateTooComplex, "the statement is too complex; split it into smaller ones") }

// catch turns a call of fail into an error. It does the same for any other panic, which must not unwind
// through SQLite.
func catch(err *error) {
	switch p := recover().(type) {
	case nil:
	case *Error:
		*err = p
	default:
		*err = fmt.Errorf("sqlengine: panic: %v", p)
	}
}
