// Package longpoll lets thousands of HTTP requests wait for something, each for minutes and for little memory.
//
// A request that waits in its handler keeps what net/http gave its connection: buffers and a deep stack, which take
// 30 KB and more. One that waits here gives them back. Its connection is taken away from the server (hijacked). What
// stays is a small record, and a goroutine with a small stack that notices when the client leaves.
//
// To be answered, the connection goes back to its server, together with a request of two lines that stands for the one
// that waited. The server reads these first and calls [Waiters.Handler], which lets the frontend answer. So net/http
// writes the answer as it writes any other, and goes on with the next request of the client.
//
// HTTP/1 is served this way. Other requests wait in their handlers, and frontends see no difference.
package longpoll
