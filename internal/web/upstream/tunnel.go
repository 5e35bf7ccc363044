package upstream

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"grange/internal/lib/id"
	"grange/internal/lib/panics"
	"grange/internal/raft/transport"
)

// openingPoll is how long a failed call may be held up by the read of its request body.
const openingPoll = 20 * time.Millisecond

// tunnelBody is the request body of a tunnel. The transport does not return from a failed call while a read of the body
// is under way, and nothing is written to a tunnel before the call has succeeded. So until then no read may block.
type tunnelBody struct {
	source io.Reader
	opened chan struct{}
}

// Read implements io.Reader.
func (b tunnelBody) Read(p []byte) (int, error) {
	select {
	case <-b.opened:
	default:
		select {
		case <-b.opened:
		case <-time.After(openingPoll):
			return 0, nil
		}
	}
	return b.source.Read(p)
}

// openTunnel makes a streaming call that sends what is read from source. ctx is for the opening alone. The caller ends
// the call with end, and must interrupt a read of source before it closes answers.
func (x *Router) openTunnel(
	ctx context.Context, path tunnelPath, method string, request any, source io.Reader,
) (answers io.ReadCloser, end context.CancelFunc, err error) {
	raw, err := json.Marshal(request)
	if err == nil && path.firstHop != path.to {
		raw, err = json.Marshal(forwardRequest{path.to[:], method, raw, tunnelOptions{RefuseInAnswer: true}})
		method = methodForward
	}
	if err != nil {
		return nil, nil, fmt.Errorf("encode the request for a tunnel: %w", err)
	}
	life, end := context.WithCancel(context.Background())
	timer := time.AfterFunc(programTimeout, end)
	giveUp := context.AfterFunc(ctx, end)
	body := tunnelBody{source: source, opened: make(chan struct{})}
	refusal, answers, err := x.o.Net.Connect(life, path.firstHop, method, raw, body)
	inTime := timer.Stop()
	isWanted := giveUp()
	if err == nil && len(refusal) == 0 && inTime && isWanted {
		close(body.opened)
		return answers, end, nil
	}
	end()
	if err == nil {
		answers.Close()
	}
	if e, ok := errors.AsType[*transport.RemoteError](err); ok {
		refusal = []byte(e.Message)
	}
	if len(refusal) > 0 {
		return nil, nil, errors.New(string(refusal)) // as if this node had tried
	}
	if err == nil || !inTime {
		err = context.DeadlineExceeded
	}
	return nil, nil, err
}

// refuseInAnswer makes a handler send its error as the head of an answer without a body, if the caller asks for that.
// The error of a call whose request body is still open reaches the caller only when its timeout has passed.
func refuseInAnswer(h transport.StreamHandler) transport.StreamHandler {
	return func(ctx context.Context, from id.Node, raw []byte, body io.Reader) ([]byte, io.ReadCloser, error) {
		answer, out, err := h(ctx, from, raw, body)
		var options tunnelOptions
		if err != nil && json.Unmarshal(raw, &options) == nil && options.RefuseInAnswer {
			return []byte(err.Error()), nil, nil
		}
		return answer, out, err
	}
}

// tunnelOptions are part of every request for a tunnel. A node of an earlier release ignores them.
type tunnelOptions struct {
	RefuseInAnswer bool `json:"refuse_in_answer,omitempty"`
}

// A streaming call ends with its answer, so the answer's end cannot stand for a half-close. The answer of a TCP tunnel
// is therefore a series of frames, each with its length in 2 bytes. An empty frame is the end of the upstream's stream.
const frameHeaderBytes = 2

// tunnelClient is the end of a TCP tunnel at the node that has accepted the connection.
type tunnelClient struct {
	*io.PipeWriter
	body     *io.PipeReader
	answers  io.ReadCloser
	end      context.CancelFunc
	left     int           // bytes of the current frame
	finished chan struct{} // nil before the empty frame; closed when the other node has ended the call
}

// dialTunnel has another node connect to an upstream of a TCP route.
func (x *Router) dialTunnel(ctx context.Context, path tunnelPath, request tcpRequest) (byteStream, error) {
	request.RefuseInAnswer = true
	body, w := io.Pipe()
	answers, end, err := x.openTunnel(ctx, path, methodTCP, request, body)
	if err != nil {
		return nil, err
	}
	return &tunnelClient{PipeWriter: w, body: body, answers: answers, end: end}, nil
}

// Read implements io.Reader. It is not called again after an error.
func (c *tunnelClient) Read(p []byte) (int, error) {
	if c.left == 0 {
		var header [frameHeaderBytes]byte
		if _, err := io.ReadFull(c.answers, header[:]); err != nil {
			return 0, io.ErrUnexpectedEOF
		}
		c.left = int(binary.BigEndian.Uint16(header[:]))
	}
	if c.left == 0 {
		c.finished = make(chan struct{})
		go c.awaitEnd()
		return 0, io.EOF
	}
	n, err := c.answers.Read(p[:min(len(p), c.left)])
	c.left -= n
	if err != nil {
		return n, io.ErrUnexpectedEOF
	}
	return n, nil
}

// awaitEnd makes writes fail once the other node takes no more.
func (c *tunnelClient) awaitEnd() {
	defer close(c.finished)
	defer panics.Recover("TCP route relay", nil)
	_, _ = io.Copy(io.Discard, c.answers) // nothing follows the empty frame
	c.abort()
}

// CloseWrite ends the request body.
func (c *tunnelClient) CloseWrite() error { return c.PipeWriter.Close() }

func (c *tunnelClient) abort() {
	c.end()
	_ = c.body.CloseWithError(errMoved) // never fails
}

// Close ends the call, after the other node has delivered what was written.
func (c *tunnelClient) Close() error {
	if c.finished != nil {
		select {
		case <-c.finished:
		case <-time.After(halfClosedTimeout):
			c.abort()
			<-c.finished
		}
	}
	c.abort()
	return c.answers.Close()
}

// tunnelServer is the end of a TCP tunnel at the node that reaches the upstream.
type tunnelServer struct {
	io.Reader
	answers *io.PipeWriter
	frame   []byte
}

// Write sends one frame. p has 1 to relayBufferBytes bytes.
func (s *tunnelServer) Write(p []byte) (int, error) {
	s.frame = binary.BigEndian.AppendUint16(s.frame[:0], uint16(len(p)))
	s.frame = append(s.frame, p...)
	if _, err := s.answers.Write(s.frame); err != nil {
		return 0, err
	}
	return len(p), nil
}

// CloseWrite sends the empty frame.
func (s *tunnelServer) CloseWrite() error {
	_, err := s.answers.Write(make([]byte, frameHeaderBytes))
	return err
}

// Close ends the call.
func (s *tunnelServer) Close() error { return s.answers.Close() }

func (s *tunnelServer) abort() { _ = s.answers.CloseWithError(errMoved) } // never fails
