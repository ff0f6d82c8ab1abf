package demo

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/internal/contexts"
)

// tempDirPrefix starts the name of a cluster's temporary directory.
const tempDirPrefix = "tradepost-dev-"

// nodeContexts returns a CLI context for each node, named after the node.
func (c console) nodeContexts() (nodes []contexts.Context) {
	for _, m := range c.Members() {
		nodes = append(nodes, contexts.Context{Name: m.Name, Addr: m.URL(), TokenFile: m.tokenFile()})
	}
	return nodes
}

// A contextRegistration is the set of contexts that a demo added to a contexts file.
type contextRegistration struct {
	path           string
	added          []contexts.Context
	prefix         string // prefix of every added name; empty unless a name was taken
	changedCurrent bool   // the demo made one of its contexts the current one
}

// registerContexts adds the nodes to the contexts file at path without replacing any of the user's
// contexts. If no context is current, the node named preferred becomes current. The caller must call
// remove on the result, even after an error.
func registerContexts(path string, nodes []contexts.Context, preferred string) (contextRegistration, error) {
	r := contextRegistration{path: path}
	if err := removeContexts(path, func(c contexts.Context) bool { return isAbandonedContext(c, nodes) }); err != nil {
		return r, err
	}
	file, err := contexts.Load(path)
	if err != nil {
		return r, err
	}
	isTaken := func(node contexts.Context) bool {
		_, err := file.Get(r.prefix + node.Name)
		return err == nil
	}
	for n := 1; slices.ContainsFunc(nodes, isTaken); n++ {
		if r.prefix = "demo-"; n > 1 {
			r.prefix = fmt.Sprintf("demo%d-", n)
		}
	}
	for _, node := range nodes {
		node.Name = r.prefix + node.Name
		if node.TokenFile, err = filepath.Abs(node.TokenFile); err != nil {
			return r, err
		}
		if err := contexts.Add(path, node); err != nil {
			return r, err
		}
		r.added = append(r.added, node)
	}
	if r.changedCurrent = file.Current == ""; r.changedCurrent {
		return r, contexts.Use(path, r.prefix+preferred)
	}
	return r, nil
}

// remove deletes the added contexts, except those that the user has changed since.
func (r contextRegistration) remove() error {
	if len(r.added) == 0 {
		return nil
	}
	return removeContexts(r.path, func(c contexts.Context) bool { return slices.Contains(r.added, c) })
}

// isAbandonedContext reports whether a context was left by a demo that was killed: its token file is in a
// demo's temporary directory, and either the file is gone or one of the nodes now has its address.
func isAbandonedContext(c contexts.Context, nodes []contexts.Context) bool {
	if !strings.HasPrefix(filepath.Base(filepath.Dir(filepath.Dir(c.TokenFile))), tempDirPrefix) {
		return false
	}
	_, err := os.Stat(c.TokenFile)
	return errors.Is(err, fs.ErrNotExist) || slices.ContainsFunc(nodes, func(node contexts.Context) bool { return node.Addr == c.Addr })
}

func removeContexts(path string, match func(contexts.Context) bool) error {
	file, err := contexts.Load(path)
	for _, c := range file.Contexts {
		if match(c) {
			err = errors.Join(err, contexts.Remove(path, c.Name))
		}
	}
	return err
}
