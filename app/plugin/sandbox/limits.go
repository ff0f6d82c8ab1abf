package sandbox

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
)

// From the WebAssembly Core Specification 2.0, chapter 5.
const (
	header       = "\x00asm\x01\x00\x00\x00"
	tableSection = 4
	codeSection  = 10
	emptyLoop    = "\x03\x40\x0b"
)

const (
	maxTableSize = 1 << 20 // elements in all tables
	maxLocals    = 50_000  // per function, as in browsers
)

var errMalformed = errors.New("the file is not a valid WebAssembly module, or its tables or functions are too large")

// addLimits closes two gaps in wazero's limits. It checks the deadline only in loops, which recursion would avoid, so
// every function gets an empty loop. Tables do not count as memory, so they get a fixed size.
func addLimits(wasm []byte) ([]byte, error) {
	rest, ok := bytes.CutPrefix(wasm, []byte(header))
	out, file := []byte(header), decoder{rest: rest, failed: !ok}
	for len(file.rest) > 0 && !file.failed {
		id, content := file.number(), file.sized()
		section := decoder{rest: content}
		switch id {
		case tableSection:
			content = fixTableSizes(&section)
		case codeSection:
			content = addLoops(&section)
		}
		file.failed = file.failed || section.failed || id > 0x7f
		out = appendSized(append(out, byte(id)), content)
	}
	if file.failed {
		return nil, errMalformed
	}
	return out, nil
}

func fixTableSizes(d *decoder) []byte {
	count, total := d.number(), uint64(0)
	out := binary.AppendUvarint(nil, count)
	for ; count > 0 && !d.failed; count-- {
		elementType, hasMax, size := d.valueType(), d.number(), d.number()
		if hasMax != 0 {
			d.number()
		}
		total += size
		d.failed = d.failed || total > maxTableSize
		out = binary.AppendUvarint(binary.AppendUvarint(append(out, elementType, 1), size), size)
	}
	return out
}

func addLoops(d *decoder) []byte {
	count := d.number()
	out := binary.AppendUvarint(nil, count)
	for ; count > 0 && !d.failed; count-- {
		function := d.sized()
		body, locals := decoder{rest: function}, uint64(0)
		for groups := body.number(); groups > 0 && !body.failed; groups-- {
			locals += body.number()
			body.valueType()
		}
		d.failed = d.failed || body.failed || locals > maxLocals
		out = appendSized(out, slices.Concat(function[:len(function)-len(body.rest)], []byte(emptyLoop), body.rest))
	}
	return out
}

func appendSized(dst, b []byte) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(b))), b...)
}

type decoder struct {
	rest   []byte
	failed bool
}

// number reads an unsigned LEB128 number of up to 32 bits.
func (d *decoder) number() uint64 {
	v, n := binary.Uvarint(d.rest)
	if n <= 0 || v >= 1<<32 {
		d.failed = true
		return 0
	}
	d.rest = d.rest[n:]
	return v
}

// valueType reads a type. It refuses the types of later proposals, which take several bytes.
func (d *decoder) valueType() byte {
	t := d.number()
	d.failed = d.failed || t < 0x6f || t > 0x7f
	return byte(t)
}

func (d *decoder) sized() (b []byte) {
	n := d.number()
	if n > uint64(len(d.rest)) {
		d.failed = true
		return nil
	}
	b, d.rest = d.rest[:n], d.rest[n:]
	return b
}
