//go:build !wasip1

package kit

func query([]byte) []byte { panic("only a node can read records; run `tradepost plugin test`") }
