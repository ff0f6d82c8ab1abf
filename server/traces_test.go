package server

import (
	"math"
	"strings"
	"testing"
)

func TestTraces_Refused(t *testing.T) {
	for _, bad := range []Traces{{Sample: 10}, {Sample: -1}, {Sample: math.NaN()}, {Endpoint: "collector:4318"}, {Endpoint: "grpc://collector:4317"}, {Endpoint: "https://ana:secret@collector"}} {
		s := DefaultSettings()
		s.Traces = bad
		if err := s.Validate(); err == nil || !strings.Contains(err.Error(), "traces.") || strings.Contains(err.Error(), "secret") {
			t.Errorf("%+v: %v", bad, err)
		}
	}
}
