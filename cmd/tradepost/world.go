package main

import (
	"context"
	"io"
	"io/fs"
	"time"
)

// A world is what a command sees of the process it runs in.
type world struct {
	stdin          io.Reader
	stdout, stderr io.Writer
	stdinTTY       bool                   // a person can answer questions
	hidden         func() (string, error) // what he types, without showing it
	stdoutTTY      bool                   // a live view can be drawn
	stderrTTY      bool                   // a person watches
	lookup         func(variable string) (string, bool)
	now            func() time.Time

	open      func(name string) (file, error) // to read
	create    func(name string) (file, error) // empty, to write
	readFile  func(name string) ([]byte, error)
	remove    func(name string) error
	mkdirAll  func(name string, mode fs.FileMode) error
	writeFile func(name string, content []byte, mode fs.FileMode) error // for what others must read
	exit      func(code int)                                            // at once: of a node that must not go on

	restartable func(context.Context) error // why restart would fail; nil: the process is not this command's alone
	restart     func() error                // puts the program on the disk in the place of this process
}

// A file is an *os.File, or what stands for one in a test.
type file interface {
	io.Reader
	io.Writer
	io.Seeker
	io.Closer
	Sync() error
	Stat() (fs.FileInfo, error)
}

// run executes one command line and returns the exit code.
func run(ctx context.Context, w *world, args []string) int {
	c := &cli{world: w}
	root := c.root()
	root.SetArgs(args)
	root.SetIn(w.stdin)
	root.SetOut(w.stdout)
	root.SetErr(w.stderr)
	cmd, err := root.ExecuteContextC(ctx)
	if err == nil {
		return exitOK
	}
	c.complain(cmd, err)
	return exitCode(err)
}
