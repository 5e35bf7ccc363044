// Package content answers reads over HTTP as RFC 9110 wants it, for every frontend that shows objects: conditions, one
// range, and the sending of verified content to a client that may be slow or gone.
//
// A frontend looks the object up, decides its [Conditions], parses the range into a [Span], sets the headers that it
// wants, and calls [Send]. What a request sends comes through an [Incoming]. Both give up a client that stands still,
// so that nobody holds a place for ever.
package content
