package syncserver_test

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// A disk is copied during a catch-up. The copy sends edit 25 and stages more data, and then the original is admitted.
func TestEvaluate_FencesACopyThatStagedMore(t *testing.T) {
	s := syncserver.NodeStatus{InMembership: true, Admitted: true, Info: syncserver.NodeInfo{Active: true},
		State: store.NodeState{Incarnation: 1, LastSeq: 25, LastHash: crm.ChainHash{25}}}
	original := syncproto.Hello{Incarnation: 1, NextSeq: 25, Chain: crm.ChainHash{24}, Cursor: 192,
		Staged: syncproto.Checkpoint{Since: 302, AsOf: 302, Upto: syncproto.EndOfRev(302)}}
	s.Admission = s.Evaluate(&original).Admission
	s.State.Incarnation++

	clone := syncproto.Hello{Incarnation: 1, NextSeq: 27, Chain: crm.ChainHash{26}, Cursor: 192,
		Staged: syncproto.Checkpoint{Since: 330, AsOf: 330, Upto: syncproto.EndOfRev(330)}}
	if got := s.Evaluate(&clone); got.Answer == nil || got.Answer.Kind() != syncproto.KindFenced {
		t.Errorf("the copy got %+v, want it to be fenced", got)
	}
	original.NextSeq, original.Chain = 26, crm.ChainHash{99}
	if got := s.Evaluate(&original); got.AdmitReason == "" {
		t.Errorf("the original, which missed its Welcome and made an edit, got %+v, want an admission", got)
	}
}
