// Package contexts stores named connections to Tradepost nodes in a YAML file, so that commands
// need no --addr and --token-file. The file holds paths of token files, never tokens.
//
// Every change replaces the file atomically. Of two concurrent changes, the later one wins.
package contexts

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
)

// PathEnvVar is the environment variable that overrides the location of the file.
const PathEnvVar = "TRADEPOST_CONTEXTS_FILE"

// Context is a named connection to one node.
type Context struct {
	Name      string `yaml:"name" json:"name"`
	Addr      string `yaml:"addr" json:"addr"`                                 // base URL, such as http://127.0.0.1:8400
	TokenFile string `yaml:"token_file,omitempty" json:"token_file,omitempty"` // absolute path; empty to send no token
	CAFile    string `yaml:"ca_file,omitempty" json:"ca_file,omitempty"`       // absolute path of additional CAs, in PEM
}

// File is the content of a contexts file.
type File struct {
	Current  string    `yaml:"current,omitempty"` // name of the context that commands use; empty for none
	Contexts []Context `yaml:"contexts"`
}

// Path returns the location of the file: the value of [PathEnvVar], or tradepost/contexts.yaml in the
// user's configuration directory. It returns "" if neither is known. Outside tests, pass [os.LookupEnv]
// and [os.UserConfigDir]. configDir may be nil.
func Path(lookup func(string) (string, bool), configDir func() (string, error)) string {
	if path, _ := lookup(PathEnvVar); path != "" || configDir == nil {
		return path
	}
	dir, err := configDir()
	if err != nil {
		return ""
	}
	return filepath.Join(dir, "tradepost", "contexts.yaml")
}

// Load reads the file at path. A missing file or an empty path gives an empty File.
func Load(path string) (File, error) {
	var f File
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return f, nil
	}
	if err != nil {
		return f, err
	}
	d := yaml.NewDecoder(bytes.NewReader(b))
	d.KnownFields(true)
	if err := d.Decode(&f); err != nil && !errors.Is(err, io.EOF) {
		return File{}, &crm.Error{Code: crm.CodeInvalid, Item: path, Message: fmt.Sprintf("not a valid contexts file (%v); correct or delete it", err)}
	}
	return f, nil
}

// Get returns the context with the given name, or an error with code [crm.CodeNotFound].
func (f File) Get(name string) (Context, error) {
	if i := f.index(name); i >= 0 {
		return f.Contexts[i], nil
	}
	return Context{}, &crm.Error{Code: crm.CodeNotFound, Item: name, Message: "no such context; `tradepost context list` shows the contexts"}
}

func (f File) index(name string) int {
	return slices.IndexFunc(f.Contexts, func(c Context) bool { return c.Name == name })
}

var validName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$`)

// Add saves c, replacing a context with the same name. It does not change which context is
// current. It normalizes the address with [BaseURL] and makes the files' paths absolute.
func Add(path string, c Context) error {
	if !validName.MatchString(c.Name) {
		const message = "a context name has 1 to 63 letters, digits, dots, hyphens or underscores, " +
			"and starts with a letter or digit"
		return &crm.Error{Code: crm.CodeInvalid, Item: c.Name, Message: message}
	}
	c.Addr = BaseURL(c.Addr)
	u, err := url.Parse(c.Addr)
	if err != nil || u.Hostname() == "" || u.User != nil || u.Scheme != "http" && u.Scheme != "https" {
		const message = "the address must be an HTTP or HTTPS URL without credentials, such as https://crm.example.com"
		return &crm.Error{Code: crm.CodeInvalid, Item: c.Name, Message: message}
	}
	for _, file := range []*string{&c.TokenFile, &c.CAFile} {
		if *file == "" {
			continue
		}
		if *file, err = filepath.Abs(*file); err != nil {
			return err
		}
	}
	return update(path, func(f *File) error {
		if i := f.index(c.Name); i >= 0 {
			f.Contexts[i] = c
		} else {
			f.Contexts = append(f.Contexts, c)
		}
		return nil
	})
}

// Use makes the named context current. An empty name leaves no context current.
func Use(path, name string) error {
	return update(path, func(f *File) error {
		if _, err := f.Get(name); err != nil && name != "" {
			return err
		}
		f.Current = name
		return nil
	})
}

// Remove deletes the named context. If it was current, no context is current afterward.
func Remove(path, name string) error {
	return update(path, func(f *File) error {
		if _, err := f.Get(name); err != nil {
			return err
		}
		f.Contexts = slices.DeleteFunc(f.Contexts, func(c Context) bool { return c.Name == name })
		if f.Current == name {
			f.Current = ""
		}
		return nil
	})
}

// BaseURL returns addr with a scheme (http:// by default) and without a trailing slash.
func BaseURL(addr string) string {
	if !strings.Contains(addr, "://") {
		addr = "http://" + addr
	}
	return strings.TrimRight(addr, "/")
}

func update(path string, change func(*File) error) error {
	if path == "" {
		return &crm.Error{Code: crm.CodeInvalid, Message: "cannot save contexts because the user has no configuration directory; set " + PathEnvVar}
	}
	f, err := Load(path)
	if err != nil {
		return err
	}
	if err := change(&f); err != nil {
		return err
	}
	b, err := yaml.Marshal(f)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	return atomicfile.Write(path, b, 0o600)
}
