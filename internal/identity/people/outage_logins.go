package people

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"grange/internal/lib/quorum"
	"grange/internal/store"
	"grange/internal/store/db"
)

// maxOutageSessions bounds the sessions of all people that a node keeps in memory.
const maxOutageSessions = 4096

// outageLogins is what logins would store if there were a majority. It is in the memory of one node, and only requests
// that have read stale state (see package quorum) write it. Sessions and keys hold for one outage.
type outageLogins struct {
	secret    []byte // of this process
	startStep uint64 // the TOTP time step in which this process started

	mu         sync.Mutex
	sessions   map[string]outageSession // by id
	codeSteps  map[string]uint64        // the last TOTP time step that was accepted, by person id
	challenges map[string]time.Time     // when a passkey challenge was answered
}

type outageSession struct {
	Session
	outage uint64
}

func newOutageLogins(now time.Time) *outageLogins {
	return &outageLogins{
		secret: random(32), startStep: uint64(now.Unix()) / codeLasts,
		sessions: map[string]outageSession{}, codeSteps: map[string]uint64{}, challenges: map[string]time.Time{},
	}
}

// key derives a key that only this process knows, for the outage of a stale request.
func (l *outageLogins) key(ctx context.Context, purpose string) []byte {
	return wrappingKey(l.secret, purpose+" "+strconv.FormatUint(quorum.Outage(ctx), 10))
}

// addSession keeps a session. A person who has too many loses her oldest.
func (l *outageLogins) addSession(one *Session, outage uint64) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.sessions, func(_ string, old outageSession) bool {
		return old.outage != outage || !one.Began.Before(old.Ends())
	})
	own := slices.DeleteFunc(slices.Collect(maps.Values(l.sessions)), func(old outageSession) bool {
		return old.Person.ID != one.Person.ID
	})
	if len(own) >= sessionsMax {
		delete(l.sessions, slices.MinFunc(own, func(a, b outageSession) int { return a.Began.Compare(b.Began) }).ID)
	}
	if len(l.sessions) >= maxOutageSessions {
		return quorum.ErrNoMajority
	}
	kept := *one
	kept.secret = nil // only the browser has it
	kept.Person = &Person{ID: one.Person.ID}
	l.sessions[one.ID] = outageSession{kept, outage}
	return nil
}

// session finds a session for a request that has just read the catalog; nil: there is none. A request that did so with
// a majority, or in another outage, ends the session.
func (l *outageLogins) session(ctx context.Context, personID, sessionID string) *Session {
	l.mu.Lock()
	defer l.mu.Unlock()
	found, ok := l.sessions[sessionID]
	if !ok || found.Person.ID != personID {
		return nil
	}
	if found.outage != quorum.Outage(ctx) {
		delete(l.sessions, sessionID)
		return nil
	}
	return &found.Session
}

// endSession tells whether there was such a session.
func (l *outageLogins) endSession(personID, sessionID string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	found, ok := l.sessions[sessionID]
	if !ok || found.Person.ID != personID {
		return false
	}
	delete(l.sessions, sessionID)
	return true
}

// codeWasUsed tells whether this node has accepted a TOTP code of that time step, or a later one, in an outage.
func (l *outageLogins) codeWasUsed(personID string, step uint64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return step <= l.codeSteps[personID]
}

// useCode accepts each time step of a person once.
func (l *outageLogins) useCode(personID string, step uint64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if step <= l.codeSteps[personID] {
		return false
	}
	l.codeSteps[personID] = step
	return true
}

// useChallenge accepts each answer to a passkey challenge once. It is ErrRefused after that.
func (l *outageLogins) useChallenge(asked string, now time.Time) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.challenges, func(_ string, at time.Time) bool { return now.Sub(at) > 2*challengeLasts })
	if _, used := l.challenges[asked]; used {
		return ErrRefused
	}
	if len(l.challenges) >= maxOutageSessions {
		return quorum.ErrNoMajority
	}
	l.challenges[asked] = now
	return nil
}

// useCodeInOutage accepts a right TOTP code unless the local replica or this process knows that it was used. A code
// that the process before this one may have accepted is refused as temporary: the next one will do.
func (s *People) useCodeInOutage(ctx context.Context, personID string, step uint64) (bool, error) {
	if step <= s.outage.startStep {
		return false, quorum.ErrNoMajority
	}
	b, err := s.o.Store.Bucket(ctx, Bucket)
	var last *usedCode
	if err == nil {
		items := db.Partition{Store: s.o.Store, Bucket: b, Key: personPartition(personID)}
		last, err = usedCodeTable.Get(ctx, items, "")
	}
	if err != nil && !errors.Is(err, db.ErrNotFound) && !errors.Is(err, store.ErrNoBucket) {
		return false, err
	}
	if last != nil && step <= last.Step {
		return false, nil
	}
	return s.outage.useCode(personID, step), nil
}

// challengeKey seals passkey challenges. In an outage it is this process's own, so that an answer which one side of a
// partition has accepted is worthless on the other.
func (s *People) challengeKey(ctx context.Context) ([]byte, error) {
	key, err := s.sharedKey(ctx, forChallenges)
	if quorum.IsStale(ctx) {
		return s.outage.key(ctx, forChallenges), nil
	}
	return key, err
}
