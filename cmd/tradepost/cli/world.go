package cli

import (
	"context"
	"io"
	"io/fs"
	"time"
)

// A World is what a command sees of the process it runs in.
type World struct {
	Stdin          io.Reader
	Stdout, Stderr io.Writer
	StdinTTY       bool                   // a person can answer questions
	Hidden         func() (string, error) // what he types, without showing it
	StdoutTTY      bool                   // a live view can be drawn
	StderrTTY      bool                   // a person watches
	Lookup         func(variable string) (string, bool)
	Now            func() time.Time

	Open      func(name string) (File, error) // to read
	Create    func(name string) (File, error) // empty, to write
	ReadFile  func(name string) ([]byte, error)
	Remove    func(name string) error
	MkdirAll  func(name string, mode fs.FileMode) error
	WriteFile func(name string, content []byte, mode fs.FileMode) error // for what others must read
	Exit      func(code int)                                            // at once: of a node that must not go on

	Restartable func(context.Context) error // why restart would fail; nil: the process is not this command's alone
	Restart     func() error                // puts the program on the disk in the place of this process
}

// A File is an *os.File, or what stands for one in a test.
type File interface {
	io.Reader
	io.Writer
	io.Seeker
	io.Closer
	Sync() error
	Stat() (fs.FileInfo, error)
}
