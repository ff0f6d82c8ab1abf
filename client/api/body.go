package api

// Bounds of a request body.
const (
	MaxBody  = 1 << 20 // bytes
	MaxDepth = 16      // objects and lists within one another
)
