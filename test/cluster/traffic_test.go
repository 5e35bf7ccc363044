//go:build cluster

package cluster

import (
	"fmt"
	"testing"
	"time"

	"grange/test/cluster/fleet"
	"grange/test/geonet/wan"
)

// Three towns, and clients in one of them only. At first the bucket's group is led elsewhere: a put goes there and
// waits for one more answer, two round trips. After a minute or so the leadership has come to where the clients are,
// and a put takes one.
func TestLeadershipFollowsTheTraffic(t *testing.T) {
	longFormOnly(t, "a leadership moves after a minute at the earliest")
	const trip = 60 * time.Millisecond
	f := start(t, fleet.Config{Network: wan.Config{Hosts: 3, RTT: trip}, Reads: []string{"lease"}})
	time.Sleep(settling)
	busy := f.Node(3)
	put := func(bucket string, rounds int) time.Duration {
		l := measure(t, busy, bucket, rounds, "PutObject")
		return l.percentile("PutObject", 0.5)
	}
	for i := range 20 {
		bucket := fmt.Sprintf("traffic-%d", i)
		makeBucket(t, f, bucket)
		first := put(bucket, 20)
		if first < trip*17/10 {
			continue // it is led here already
		}
		began, now := time.Now(), first
		for ; now > trip*14/10 && time.Since(began) < 4*time.Minute; now = put(bucket, 20) {
		}
		t.Logf("a put through the only busy node took %v at first, and %v after %v", first, now,
			time.Since(began).Round(time.Second))
		if now > trip*14/10 {
			t.Errorf("a put still takes %v where the round trip is %v", now, trip)
		}
		return
	}
	t.Error("node 3 leads the groups of twenty buckets: leaderships are not spread")
}
