package faultnet

// Counts are a proxy's statistics since it was opened.
type Counts struct {
	Connections int // accepted TCP connections, or UDP sessions
	Open        int // connections or sessions still open
	Refused     int // connections for which the target could not be dialed
	Resets      int // connections reset by the proxy, because of a fault or a refusal
	Truncated   int // connections that a Truncate ended
	Up, Down    LinkCounts
}

// LinkCounts are the statistics of one direction.
type LinkCounts struct {
	Bytes      int64 // bytes forwarded
	Discarded  int64 // bytes discarded by a black hole or after a truncation
	Lost       int64 // datagrams lost to Loss, a cut or a black hole; TCP segments lost, retransmissions included
	Overflowed int64 // datagrams lost because Config.Window was full
	Reordered  int64 // datagrams delayed so that later ones can overtake them
	Duplicated int64 // datagrams that arrived twice
}

func (c *Counts) link(dir direction) *LinkCounts {
	if dir == up {
		return &c.Up
	}
	return &c.Down
}
