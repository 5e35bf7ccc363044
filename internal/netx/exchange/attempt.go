package exchange

import "grange/internal/store"

// Attempt is store.Attempt for a handler that keeps its state in call and streams its response to w. An attempt that
// has sent anything is final. One that is repeated leaves no trace: call and the response's header are reset. What the
// second attempt needs of the first, such as the part of the body that was read, must lie behind a pointer in call.
func Attempt[C any](r store.Request, w *Answer, call *C, attempt func() error, isFinal func(error) bool) error {
	type headerField struct {
		name   string
		values []string
	}
	header := make([]headerField, 0, 8) // unlike a cloned map, it stays on the stack
	for name, values := range w.Header() {
		header = append(header, headerField{name, values})
	}
	initial := *call
	repeated := false
	_, err := store.Attempt(r, func() (struct{}, error) {
		if repeated {
			*call = initial
			clear(w.Header())
			for _, field := range header {
				w.Header()[field.name] = field.values
			}
		}
		repeated = true
		return struct{}{}, attempt()
	}, func(err error) bool { return w.Status != 0 || isFinal(err) })
	return err
}
