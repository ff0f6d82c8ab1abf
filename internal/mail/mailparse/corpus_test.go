package mailparse

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jhillyerd/enmime/v2"

	"github.com/tradepost-crm/tradepost/internal/mail/mailhtml"
)

// A corpus is a public collection of email, with the results of comparing it to reference answers.
type corpus struct {
	t             *testing.T
	files         fs.FS
	agreed, total map[string]int  // by kind
	explained     map[string]bool // by kind and file; entries are removed as they are used
}

// TestCorpus compares the parser with Python's email package, with talon's expected replies, and with the
// directories into which the messages are sorted. Every difference must be in testdata/differences.txt.
// Run it with -v to see the agreement by kind.
func TestCorpus(t *testing.T) {
	c := &corpus{t, os.DirFS("../../../../shared/data/email"), map[string]int{}, map[string]int{}, map[string]bool{}}
	data, err := fs.ReadFile(c.files, "answers.json")
	if err != nil {
		t.Skip("the email corpus is not available")
	}
	var answers struct {
		Messages map[string]messageAnswer
		Replies  map[string]string              `json:"reply_text"`
		Reports  map[string][]map[string]string `json:"bounces_dsn"`
	}
	if err := json.Unmarshal(data, &answers); err != nil {
		t.Fatal(err)
	}
	differences, err := os.ReadFile("testdata/differences.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(differences)) {
		if kind, names, ok := strings.Cut(line, ": "); ok && line[0] != '#' {
			for name := range strings.FieldsSeq(names) {
				c.explained[kind+": "+name] = true
			}
		}
	}
	names, _ := fs.Glob(c.files, "*/*")
	for _, name := range names {
		raw, err := fs.ReadFile(c.files, name)
		if err != nil || strings.Contains(name, "LICENSE") {
			continue
		}
		m := Parse(raw)
		checkInvariants(t, m)
		c.checkDirectory(name, raw, m)
		if want, ok := answers.Messages[name]; ok {
			c.checkMessage(name, raw, m, want)
		}
		if want := answers.Reports[name]; len(want) > 0 {
			c.checkReport(name, m, want)
		}
		if want, ok := answers.Replies[name]; ok {
			got, _ := SplitQuote(m.Text)
			c.compare("reply text", name, got, want)
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(c.total)) {
		t.Logf("%-16s %3d of %3d", kind, c.agreed[kind], c.total[kind])
	}
	for key := range c.explained {
		t.Errorf("%s is listed as a difference, but is none", key)
	}
}

func (c *corpus) compare(kind, name string, got, want any) {
	key := kind + ": " + strings.TrimSuffix(path.Base(name), path.Ext(name))
	switch c.total[kind]++; {
	case fmt.Sprint(got) == fmt.Sprint(want):
		c.agreed[kind]++
	case c.explained[key]:
		delete(c.explained, key)
	default:
		c.t.Errorf("%s: got %q, want %q", key, fmt.Sprint(got), fmt.Sprint(want))
	}
}

type messageAnswer struct {
	Subject         string
	From, Filenames []string
	Date            time.Time `json:"date_utc"`
	ContentType     string    `json:"content_type"`
	Leaves          int       `json:"leaf_parts"`
}

func (c *corpus) checkMessage(name string, raw []byte, m *Message, want messageAnswer) {
	c.compare("subject", name, m.Subject, want.Subject)
	c.compare("from", name, m.From.Address, first(want.From))
	c.compare("date", name, m.Date, want.Date)
	c.compare("content type", name, m.readParts(raw).ContentType, want.ContentType)
	c.compare("leaf parts", name, countLeaves(raw), want.Leaves)
	var files []string
	for _, a := range m.Attachments {
		if !strings.HasPrefix(a.Name, "attachment-") {
			files = append(files, a.Name)
		}
	}
	c.compare("file names", name, files, want.Filenames)
}

// countLeaves also counts the parts inside attached messages, as Python does.
func countLeaves(raw []byte) (n int) {
	for _, p := range new(Message).readParts(raw).DepthMatchAll(func(p *enmime.Part) bool { return p.FirstChild == nil }) {
		if p.ContentType == "message/rfc822" {
			n += countLeaves(p.Content)
		} else {
			n++
		}
	}
	return n
}

func (c *corpus) checkReport(name string, m *Message, answers []map[string]string) {
	got, want := map[string][]string{}, map[string][]string{}
	for _, answer := range answers {
		for field, value := range answer {
			want[field] = append(want[field], strings.ToLower(value))
		}
	}
	for i := 0; m.Bounce != nil && i < min(len(m.Bounce.Recipients), 5); i++ { // the answers have at most five
		r := m.Bounce.Recipients[i]
		for field, value := range map[string]string{"final_recipient": r.Address, "action": r.Action, "status": r.Status} {
			got[field] = append(got[field], strings.ToLower(value))
		}
	}
	c.compare("delivery status", name, got, want)
}

// checkDirectory checks what follows from the name of a file.
func (c *corpus) checkDirectory(name string, raw []byte, m *Message) {
	switch dir, file := path.Split(name); {
	case strings.HasPrefix(file, "rfc3834"):
		c.compare("auto-reply", name, m.AutoReply, true)
	case strings.HasPrefix(file, "arf-"):
		c.compare("not a bounce", name, m.Bounce == nil || !m.Bounce.Failed(), true)
	case dir == "not-bounces/", dir == "talon-replies/":
		c.compare("not a bounce", name, m.Bounce == nil, true)
	case dir == "bounces/", dir == "enmime-dsn/":
		c.compare("bounce", name, m.Bounce != nil, true)
		c.compare("never answered", name, m.Automated, true)
	case dir == "talon-html-replies/":
		c.compare("reply HTML", name, strings.Fields(mailhtml.ToText(mailhtml.ForDisplay(string(raw)).HTML)), strings.Fields("Hi. I am fine. Thanks, Alex"))
	}
}
