package mailfetch

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// maxResponseBytes limits one response, not counting the content of a message.
	maxResponseBytes = 64 << 10
	maxLiterals      = 16 // of one response
	maxFetchItems    = 16
)

var errTooLarge = errors.New("the IMAP server's response is too large")

// The grammar is that of RFC 9051 section 9.
const quoted = `"(?:[^"\\]|\\.)*"`

var (
	statusResponse = regexp.MustCompile(`(?i)^(\+|(\*|T\d+) (OK|NO|BAD|BYE|PREAUTH)( |$))`)
	neededResponse = regexp.MustCompile(`(?i)^\* (CAPABILITY |LIST |\d+ EXISTS)`)
	searchMatch    = regexp.MustCompile(`(?i)^\* (SEARCH|ESEARCH.* ALL) \d`)
	closedStrings  = regexp.MustCompile(`^(?:[^"{]|` + quoted + `)*$`)
	fetchResponse  = regexp.MustCompile(`(?i)^\* \d+ FETCH ?\(`)
	fetchItem      = regexp.MustCompile(`^ *([\w.\[\]<>-]+) ?(\w+|` + quoted + `|\([^()]*\))`)
	contentItem    = regexp.MustCompile(`(?i)BODY\[\](<0>)? $`)

	escape   = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\r", " ", "\n", " ")
	unescape = strings.NewReplacer(`\\`, `\`, `\"`, `"`)
)

// A filter is the decrypted connection as go-imap reads it. That library parses any response that a server sends, with no
// limit on the size of a string or on the nesting of a FETCH response. A filter passes on only the kinds that a Session
// needs, each as one short line without literals, and reads FETCH responses itself. The library starts a response only
// at the start of a line, so it cannot be led to another kind, however it splits a line into tokens.
type filter struct {
	net.Conn
	in      *bufio.Reader
	pending []byte // passed on, but not yet read
	err     error
	matched atomic.Bool // a search has found a message

	mu      sync.Mutex
	allowed allowance
}

// An allowance is what the server may still send for the current command.
type allowance struct {
	bytes   int64         // in all
	content int64         // bytes of messages to keep; the rest is discarded
	onFetch func(fetched) // may be nil
}

// fetched is the data of a FETCH response.
type fetched struct {
	Entry
	draft   bool
	content *Content // nil if it has none
}

func newFilter(conn net.Conn) *filter {
	return &filter{Conn: conn, in: bufio.NewReader(conn), allowed: allowance{bytes: maxCommandBytes}}
}

// allow replaces the allowance. When it returns, the previous onFetch is no longer called.
func (f *filter) allow(a allowance) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.allowed = a
}

func (f *filter) spend(n int64) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if n > f.allowed.bytes {
		return errTooLarge
	}
	f.allowed.bytes -= n
	return nil
}

func (f *filter) Read(b []byte) (int, error) {
	for len(f.pending) == 0 {
		if f.err != nil {
			return 0, f.err
		}
		f.pending, f.err = f.next()
	}
	n := copy(b, f.pending)
	f.pending = f.pending[n:]
	return n, nil
}

// next reads one response, and returns the line to pass on, if any.
func (f *filter) next() ([]byte, error) {
	line, err := f.appendLine(nil)
	if err != nil {
		return nil, err
	}
	if statusResponse.Match(line) { // its text has no strings and no literals
		return append(line, "\r\n"...), nil
	}
	line, content, err := f.readLiterals(line)
	switch start := fetchResponse.Find(line); {
	case err != nil:
		return nil, err
	case start != nil:
		return nil, f.deliver(string(line[len(start):]), content)
	case !bytes.HasPrefix(line, []byte("* ")):
		return nil, errInvalid
	case searchMatch.Match(line):
		f.matched.Store(true)
		return nil, nil
	case !neededResponse.Match(line):
		return nil, nil
	case !closedStrings.Match(line):
		return nil, errInvalid
	}
	return append(line, "\r\n"...), nil
}

// errInvalid does not quote the response, because any user can name an address.
var errInvalid = errors.New("the server's response is not valid IMAP, or has data that was not requested")

// appendLine appends the next line without its ending.
func (f *filter) appendLine(line []byte) ([]byte, error) {
	for {
		part, err := f.in.ReadSlice('\n')
		if line = append(line, part...); len(line) > maxResponseBytes || f.spend(int64(len(part))) != nil {
			return nil, errTooLarge
		}
		if err != bufio.ErrBufferFull {
			return bytes.TrimRight(line, " \r\n"), err
		}
	}
}

// readLiterals reads the rest of a response. It replaces the content of a message with NIL, and other literals with
// quoted strings.
func (f *filter) readLiterals(line []byte) (_ []byte, content *Content, err error) {
	for range maxLiterals {
		start := bytes.LastIndexByte(line, '{')
		if start < 0 || line[len(line)-1] != '}' {
			return line, content, nil
		}
		size, err := strconv.ParseUint(string(line[start+1:len(line)-1]), 10, 63)
		if err != nil {
			return nil, nil, errInvalid
		}
		switch line = line[:start]; {
		case f.spend(int64(size)) != nil:
			err = errTooLarge
		case contentItem.Match(line):
			content, err = f.readContent(f.in, int64(size))
			line = append(line, "NIL"...)
		case size > maxResponseBytes:
			err = errTooLarge
		default:
			text := make([]byte, size)
			_, err = io.ReadFull(f.in, text)
			line = fmt.Appendf(line, `"%s"`, escape.Replace(string(text)))
		}
		if err == nil {
			line, err = f.appendLine(line)
		}
		if err != nil {
			return nil, nil, err
		}
	}
	return nil, nil, errTooLarge
}

// readContent reads size bytes, and keeps as many as the allowance has room for.
func (f *filter) readContent(r io.Reader, size int64) (*Content, error) {
	f.mu.Lock()
	kept := min(size, f.allowed.content)
	f.allowed.content -= kept
	f.mu.Unlock()
	c := &Content{Raw: make([]byte, kept), Truncated: kept < size}
	_, err := io.ReadFull(r, c.Raw)
	if err == nil {
		_, err = io.CopyN(io.Discard, r, size-kept)
	}
	return c, err
}

// deliver parses the items of a FETCH response for onFetch. No item that a Session requests has nested lists.
func (f *filter) deliver(items string, content *Content) (err error) {
	data := fetched{content: content}
	for count := 0; strings.TrimSpace(items) != ")"; count++ {
		item := fetchItem.FindStringSubmatch(items)
		if item == nil || count == maxFetchItems {
			return errInvalid
		}
		items = items[len(item[0]):]
		var n uint64
		switch value := item[2]; strings.ToUpper(item[1]) {
		case "UID":
			n, err = strconv.ParseUint(value, 10, 32)
			data.UID = uint32(n)
		case "RFC822.SIZE":
			n, err = strconv.ParseUint(value, 10, 63)
			data.Size = int64(n)
		case "INTERNALDATE":
			data.Arrived, err = time.Parse("_2-Jan-2006 15:04:05 -0700", unquote(value))
			data.Arrived = data.Arrived.UTC()
		case "FLAGS":
			for flag := range strings.FieldsSeq(strings.Trim(value, "()")) {
				data.draft = data.draft || strings.EqualFold(flag, `\Draft`)
			}
		case "BODY[]", "BODY[]<0>":
			if text := strings.NewReader(unquote(value)); data.content == nil {
				data.content, err = f.readContent(text, text.Size())
			}
		}
		if err != nil {
			return errInvalid
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.allowed.onFetch != nil {
		f.allowed.onFetch(data)
	}
	return nil
}

// unquote returns the text of a quoted string, or "" for another value such as NIL.
func unquote(value string) string {
	if value[0] != '"' {
		return ""
	}
	return unescape.Replace(value[1 : len(value)-1])
}
