package config

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/tradepost-crm/tradepost/internal/dirowner"
)

// FileName is the name of the configuration file in a data directory.
const FileName = "tradepost.yaml"

const fileHeader = "# Settings of this node. `tradepost node config show` lists all of them.\n" +
	"# To apply a change, run `systemctl reload tradepost`, or send SIGHUP to the node.\n"

// Load returns the defaults, overridden by the [FileName] in dir if it exists, and then by extraFile unless that is "".
// The files cannot change the directory. Besides the errors of [Settings.LoadFile], it refuses a file that has lost content.
func Load(dir, extraFile string) (Settings, error) { return load(dir, extraFile, source.read) }

func load(dir, extraFile string, read func(source) ([]byte, error)) (Settings, error) {
	s := Default()
	s.Dir, s.ExtraFile, s.loaded = dir, extraFile, map[string][]byte{}
	for _, src := range s.sources() {
		text, err := read(src)
		if err == nil {
			err = s.decode(src.path, text)
		}
		if s.Dir, s.loaded[src.lastGood] = dir, text; err != nil {
			return s, err
		}
	}
	return s, nil
}

// SourceFiles returns the files that [Load] reads, in order.
func (s *Settings) SourceFiles() (files []string) {
	if _, err := os.Stat(s.Path(FileName)); err == nil { // opening the node reports an unusable directory
		files = append(files, s.Path(FileName))
	}
	if s.ExtraFile != "" {
		files = append(files, s.ExtraFile)
	}
	return files
}

// Changes returns the settings of s whose values differ from those in old.
func (s *Settings) Changes(old Settings) (changed []Setting) {
	oldList := old.List()
	for i, setting := range s.List() {
		if !reflect.DeepEqual(yamlValue(reflect.ValueOf(setting.Field)), yamlValue(reflect.ValueOf(oldList[i].Field))) {
			changed = append(changed, setting)
		}
	}
	return changed
}

// ReferencedFiles returns the settings that name a file which a node reads when it opens. It omits empty ones.
func (s *Settings) ReferencedFiles() []*string {
	files := []*string{&s.WebCert, &s.WebKey, &s.Traces.AuthorizationFile, &s.Backup.CredentialsFile, &s.Files.CredentialsFile}
	for i := range s.SignIn.OpenID {
		files = append(files, &s.SignIn.OpenID[i].SecretFile)
	}
	for i := range s.PDFFonts {
		files = append(files, &s.PDFFonts[i])
	}
	return slices.DeleteFunc(files, func(path *string) bool { return *path == "" })
}

// Encode returns the new content of the [FileName] in s.Dir: its present keys and comments, and the settings that
// [Load] would not yet return, with absolute paths. The result may contain a proxy's password.
func Encode(s Settings) ([]byte, error) {
	stored, err := Load(s.Dir, s.ExtraFile)
	if err != nil {
		return nil, err
	}
	text, err := dirowner.ReadFile(s.Dir, s.Path(FileName))
	if errors.Is(err, fs.ErrNotExist) {
		text, err = []byte(fileHeader), nil
	}
	changed := s.Changes(stored)
	if err != nil || len(changed) == 0 {
		return text, err
	}
	s.SignIn.OpenID, s.PDFFonts = slices.Clone(s.SignIn.OpenID), slices.Clone(s.PDFFonts)
	for _, path := range s.ReferencedFiles() {
		if *path, err = filepath.Abs(*path); err != nil {
			return nil, err
		}
	}
	return withSettings(text, changed)
}

// withSettings returns a YAML document with the given settings added or replaced.
func withSettings(text []byte, settings []Setting) ([]byte, error) {
	var doc yaml.Node
	if err := yaml.Unmarshal(text, &doc); err != nil {
		return nil, err
	}
	if len(doc.Content) == 0 { // the decoder drops the comments of a file without keys
		doc = yaml.Node{Kind: yaml.DocumentNode, HeadComment: strings.TrimSpace(string(text)), Content: []*yaml.Node{{}}}
	}
	for _, setting := range settings {
		node := doc.Content[0]
		for key := range strings.SplitSeq(setting.Key, ".") {
			node = child(node, key)
		}
		if err := node.Encode(setting.Field); err != nil {
			return nil, err
		}
	}
	var out bytes.Buffer
	e := yaml.NewEncoder(&out)
	e.SetIndent(2)
	err := errors.Join(e.Encode(&doc), e.Close())
	return out.Bytes(), err
}

// child returns the value of a key in a mapping. It creates the mapping and the key if needed.
func child(n *yaml.Node, key string) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		*n = yaml.Node{Kind: yaml.MappingNode, Content: []*yaml.Node{{Kind: yaml.ScalarNode, Value: "<<"}, new(*n)}}
	} else if n.Kind != yaml.MappingNode {
		*n = yaml.Node{Kind: yaml.MappingNode}
	}
	for pair := range slices.Chunk(n.Content, 2) {
		if pair[0].Value == key {
			return pair[1]
		}
	}
	n.Content = append(n.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: key}, &yaml.Node{})
	return n.Content[len(n.Content)-1]
}
