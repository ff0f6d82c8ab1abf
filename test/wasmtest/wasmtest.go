// Package wasmtest assembles tiny plug-in modules for tests, because a module written in Go takes seconds to compile.
// The encoding is in the WebAssembly Core Specification 2.0, chapter 5.
package wasmtest

import (
	"encoding/binary"
	"strings"
)

// Instructions for [Module].
const (
	Trap       = "\x00"
	Loop       = "\x03\x40"
	If         = "\x04\x40"
	End        = "\x0b"
	Continue   = "\x0c\x00"
	ContinueIf = "\x0d\x00"
	Drop       = "\x1a"
	GetSize    = "\x20\x00" // the entry point's parameter
	setSize    = "\x21\x00"
	Load8      = "\x2d\x00\x00"
	Store8     = "\x3a\x00\x00"
	Equal      = "\x46"
	NotEqual   = "\x47"
	Add        = "\x6a"
	GrowMemory = "\x40\x00"
	NullRef    = "\xd0\x70"
	GrowTable  = "\xfc\x0f\x00"
	CallInput  = "\x10\x00"
	CallOutput = "\x10\x01"
	CallQuery  = "\x10\x02"
	CallSelf   = "\x10\x03"
)

// Const returns the instruction that pushes n, which must fit in 28 bits.
func Const(n int) string {
	return string([]byte{0x41, byte(n) | 0x80, byte(n>>7) | 0x80, byte(n>>14) | 0x80, byte(n>>21) & 0x7f})
}

func number(n int) string { return string(binary.AppendUvarint(nil, uint64(n))) }

func sized(s string) string { return number(len(s)) + s }

// Module returns a module whose entry point runs code, with data at address 0 of a memory of 256 KiB.
func Module(code, data string) []byte { return WithLocals(0, code, data) }

// WithLocals is like [Module], and gives the entry point n variables after its parameter.
func WithLocals(n int, code, data string) []byte {
	host := func(name, typeIndex string) string { return sized("tradepost") + sized(name) + "\x00" + typeIndex }
	return []byte("\x00asm\x01\x00\x00\x00" +
		"\x01" + sized("\x03\x60\x01\x7f\x00\x60\x02\x7f\x7f\x00\x60\x02\x7f\x7f\x01\x7f") + // types
		"\x02" + sized("\x03"+host("input", "\x00")+host("output", "\x01")+host("query", "\x02")) +
		"\x03" + sized("\x01\x00") + // function
		"\x04" + sized("\x01\x70\x00\x01") + // table
		"\x05" + sized("\x01\x00\x04") + // memory
		"\x07" + sized("\x02"+sized("memory")+"\x02\x00"+sized("tradepost_call")+"\x00\x03") +
		"\x0a" + sized("\x01"+sized("\x01"+number(n)+"\x7f"+code+End)) +
		"\x0b" + sized("\x01\x00"+Const(0)+End+sized(data)))
}

// Reply returns a module that always gives this response.
func Reply(response string) []byte {
	return Module(Const(0)+Const(len(response))+CallOutput, response)
}

// Retain returns a module that accepts every call. Each instance fills and keeps the given memory.
func Retain(mib int) []byte {
	const memorySize, fill = "\x3f\x00", "\xfc\x0b\x00"
	growOnce := memorySize + Const(4) + Equal + If + Const(mib*16) + GrowMemory + setSize + End
	return Module(growOnce+Const(2)+Const(1)+Const(mib<<20)+fill+Const(0)+Const(2)+CallOutput, "{}")
}

// Echo returns a module that rejects every call. Its message is the answer to the query, or the request if query is
// empty, with single instead of double quotes.
func Echo(query string) []byte {
	const prefix = `{"reject":"`
	var code string
	if query != "" {
		code = Const(len(prefix)) + Const(len(query)) + CallQuery + setSize
	}
	at := func(offset int) string { return GetSize + Const(len(prefix)+offset) + Add }
	return Module(code+Const(len(prefix))+CallInput+at(0)+Const('"')+Store8+at(1)+Const('}')+Store8+
		Const(0)+at(2)+ // the arguments of CallOutput
		Loop+GetSize+Const(-1)+Add+setSize+at(0)+Load8+Const('"')+Equal+If+at(0)+Const('\'')+Store8+End+GetSize+ContinueIf+End+
		CallOutput, prefix+query)
}

// Bombs returns modules, by name, that compress to kilobytes and take gigabytes to decode or compile.
func Bombs() map[string][]byte {
	const header, block, functions = "\x00asm\x01\x00\x00\x00", "\x02\x40", 60_000
	vector := func(n int, element string) string { return number(n) + strings.Repeat(element, n) }
	var readLocals strings.Builder
	for i := range 5000 {
		readLocals.WriteString("\x20" + number(i) + setSize)
	}
	return map[string][]byte{
		"locals": []byte(header + "\x01" + sized("\x01\x60\x00\x00") + "\x03" + sized(vector(functions, "\x00")) +
			"\x0a" + sized(vector(functions, sized("\x01"+number(50_000)+"\x7f"+End)))),
		"declared count":   []byte(header + "\x07" + sized(number(50_000_000))),
		"nesting":          Module(strings.Repeat(block, 3_000_000)+strings.Repeat(End, 3_000_000), ""),
		"br_table":         Module(block+GetSize+"\x0e"+vector(30_000_000, "\x00")+"\x00"+End, ""),
		"locals in blocks": WithLocals(5000, strings.Repeat(GetSize+If+End, 20_000)+readLocals.String(), ""),
	}
}
