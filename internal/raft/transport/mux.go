package transport

import (
	"fmt"
	"sync"
)

// Mux is a table of methods to which parts add theirs as they start. The zero Mux is empty and ready for use; its
// methods may be called concurrently.
type Mux struct {
	mu       sync.RWMutex
	handlers map[string]Handler
	streams  map[string]StreamHandler
}

// Handle adds methods. A name that is there already is a bug and panics.
func (m *Mux) Handle(handlers map[string]Handler) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.handlers == nil {
		m.handlers = map[string]Handler{}
	}
	for name, h := range handlers {
		if m.handlers[name] != nil {
			panic(fmt.Sprintf("transport: two handlers for method %s", name))
		}
		m.handlers[name] = h
	}
}

// HandleStreams adds streaming methods. A name that is there already is a bug and panics.
func (m *Mux) HandleStreams(handlers map[string]StreamHandler) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.streams == nil {
		m.streams = map[string]StreamHandler{}
	}
	for name, h := range handlers {
		if m.streams[name] != nil {
			panic(fmt.Sprintf("transport: two handlers for streaming method %s", name))
		}
		m.streams[name] = h
	}
}

// Handler is the handler of a method, nil when there is none.
func (m *Mux) Handler(method string) Handler {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.handlers[method]
}

// Stream is the handler of a streaming method, nil when there is none.
func (m *Mux) Stream(method string) StreamHandler {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.streams[method]
}
