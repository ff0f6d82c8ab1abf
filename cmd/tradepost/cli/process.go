package cli

import (
	"context"
	"io"
	"io/fs"
	"time"

	"github.com/tradepost-crm/tradepost/server/reload"
)

// A Process gives a command access to the streams, environment variables, clock and files of its process.
// Tests substitute their own.
type Process struct {
	Command        string // the name that the binary was started with, such as ./tradepost
	Stdin          io.Reader
	Stdout, Stderr io.Writer
	StdinTTY       bool                   // standard input is a terminal, so prompts are possible
	ReadPassword   func() (string, error) // reads a line without echoing it
	StdoutTTY      bool                   // standard output is a terminal, so a live view is possible
	StderrTTY      bool                   // standard error is a terminal, so progress can be shown
	LookupEnv      func(variable string) (string, bool)
	ConfigDir      func() (string, error) // the user's configuration directory; nil if there is none
	ServiceDir     string                 // the data directory of the system service; "" ignores the service
	IsRoot         bool
	Now            func() time.Time

	Open      func(name string) (File, error) // opens for reading
	Create    func(name string) (File, error) // creates or truncates for writing
	ReadFile  func(name string) ([]byte, error)
	DirFS     func(dir string) fs.FS
	Remove    func(name string) error
	MkdirAll  func(name string, mode fs.FileMode) error
	WriteFile func(name string, content []byte, mode fs.FileMode) error // for files that other users must be able to read
	Exit      func(code int)                                            // ends the process immediately; used when a node must not keep running

	// CheckRestart returns an error if Restart would fail. It is nil if the command runs inside another
	// program, such as a test.
	CheckRestart func(context.Context) error
	Restart      func() error              // replaces this process with the binary on disk
	Exec         func(args []string) error // is Restart with other arguments

	// CatchHangup keeps SIGHUP from ending the process, and returns a channel that receives it.
	CatchHangup func() reload.Signals
}

// A File is an *os.File or a test substitute.
type File interface {
	io.Reader
	io.Writer
	io.Seeker
	io.Closer
	Sync() error
	Stat() (fs.FileInfo, error)
}
