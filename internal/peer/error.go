package peer

// A DialError is a failure to connect whose likely fix is known.
type DialError struct {
	Err error
	Fix string // an imperative clause in lower case, without a period
}

func (e *DialError) Error() string { return e.Err.Error() + "; " + e.Fix }

func (e *DialError) Unwrap() error { return e.Err }
