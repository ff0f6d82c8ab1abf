package kit

import "unsafe"

//go:wasmimport tradepost input
func hostInput(address unsafe.Pointer)

//go:wasmimport tradepost output
func hostOutput(address unsafe.Pointer, size uint32)

//go:wasmimport tradepost query
func hostQuery(address unsafe.Pointer, size uint32) uint32

//go:wasmexport tradepost_call
func call(size uint32) {
	out := Handle(input(size))
	hostOutput(unsafe.Pointer(&out[0]), uint32(len(out)))
}

func input(size uint32) []byte {
	b := make([]byte, size)
	hostInput(unsafe.Pointer(&b[0]))
	return b
}

func query(q []byte) []byte { return input(hostQuery(unsafe.Pointer(&q[0]), uint32(len(q)))) }
