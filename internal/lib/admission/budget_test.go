package admission

import "testing"

func TestStrangersCannotTakeTheMemoryOfOthers(t *testing.T) {
	b := NewBudget(1, 400)
	stranger, known := b.Share(), b.Share()
	known.Permit(t.Context())
	if err := stranger.Take(100); err != nil {
		t.Fatal(err)
	}
	if stranger.Take(1) == nil {
		t.Error("strangers got more than their part")
	}
	if err := known.Take(400); err != nil {
		t.Errorf("a known client: %v", err)
	}
	if known.Take(1) == nil {
		t.Error("more was given than there is")
	}
	stranger.Free()
	known.Free()
	if stranger = b.Share(); stranger.Take(100) != nil {
		t.Error("what was freed is lost")
	}
}
