// Package seal is the format of encrypted content: how keys are kept, and how bytes are sealed so that a change, a cut
// or a swap of them is noticed when they are read. It does no I/O of its own and knows nothing of where sealed bytes
// are stored. docs/formats/sealed.md draws the bytes.
//
// Three kinds of keys, each of 32 bytes ([Key]):
//
//   - A master key comes from outside: from the operator's key file ([Ring]), or from a client that keeps its own
//     (SSE-C).
//   - A data key is random and belongs to one object. It is stored in an [Envelope]: sealed under a key derived from a
//     master key and a random salt, and bound to the place of the object. Opening an envelope with the wrong master key
//     fails, so that it is also the salted check of a client's key; nothing else of that key is stored.
//   - A run is content that was sealed in one go: what one request brought. Its key is derived from the data key and
//     the run's own random [Salt]. An object that came in parts is several runs, and a part that is sent again has
//     another key than the first time.
//
// A run is cut into chunks of [ChunkSize] bytes, the last one being shorter or full; content of no bytes is one empty
// chunk. Each is sealed with AES-256-GCM, its number and whether it is the last in the nonce. So chunks cannot be
// reordered, left out or cut off at the end, and a range is read by opening the chunks that it touches.
//
// Everything here may be used concurrently, but for an [Encrypter] and a [Decrypter], which belong to one goroutine
// each.
package seal
