package backup

// PutInParts is putInParts, whose real parts are too large for a test.
var PutInParts = putInParts
