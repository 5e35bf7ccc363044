// Package health diagnoses a node and its cluster. It does no I/O and reads no clock: its functions take a snapshot of
// facts and the current time, and return health checks ([Finding]) and what follows from them.
//
// Each node runs the Check functions on its own facts, and sends the result to the others as a [NodeReport].
// [Status.AddCluster] merges the reports. [Status.Conclude] adds the checks of the whole cluster, and derives the
// overall state. [Status.AlertReport] sorts the result for alerting, and [PredictLosses] tells what losing a zone or a
// node would mean.
//
// The types are also the JSON of the admin API and of the status call between nodes. Fields may be added; none may be
// renamed or removed, and the names of the structs are schema names in the OpenAPI document.
package health
