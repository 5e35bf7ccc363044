package admission

import "sync"

// Allotment is places or bytes, of which one person can take only a part. It may be used concurrently.
type Allotment struct {
	mu         sync.Mutex
	free, each int
	taken      map[string]int
}

// NewAllotment has so many in all, and so many for each person.
func NewAllotment(all, each int) *Allotment {
	return &Allotment{free: all, each: each, taken: make(map[string]int)}
}

// Add takes so many for a person, if they are there. A negative number gives back.
func (a *Allotment) Add(person string, n int) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if n > a.free || a.taken[person]+n > a.each {
		return false
	}
	a.free -= n
	if a.taken[person] += n; a.taken[person] == 0 {
		delete(a.taken, person)
	}
	return true
}
