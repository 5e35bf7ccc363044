// Package accesslog is about the logs of requests that buckets keep in other buckets, as S3 does ("Logging requests
// with server access logging"): what can be configured, the text of a line, and a bounded place where lines wait until
// they are written.
//
// Logs are best effort. A node that ends without warning loses the lines of its last minutes, and lines for which there
// is no room are dropped and counted; no request waits for its line. What writes the logs is no request, so that logs
// are not logged.
package accesslog
