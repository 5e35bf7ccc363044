package node

import "testing"

func TestAServiceThatIsOffHasNoListener(t *testing.T) {
	l := settings(t, t.TempDir(), "GRANGE_S3_LISTEN=off")
	r := start(t, l)
	if _, ok := r.Services["s3"]; ok || r.S3 != "" {
		t.Errorf("got %v, want no S3", r.Services)
	}
	s, err := r.client(t, l).Status(t.Context())
	must(t, err)
	if got := s.Listeners["s3"]; got != "off" {
		t.Errorf("the status says %q, want off", got)
	}
	must(t, r.stop())
}
