package syncserver

// FillBacklog reserves all of the backlog but the given number of bytes, as other sessions would.
func (s *Server) FillBacklog(spare int) (release func()) {
	s.backlog.reserve(maxBacklog - spare)
	return func() { s.backlog.free(maxBacklog - spare) }
}
