// Package cluster shows that nodes of grange in several towns are one store that keeps its promises while everything
// goes wrong: real processes of the built binary, in network namespaces with the delays, losses and cuts of home lines
// between them.
//
// The tests are behind the build tag cluster, because they need root, /dev/net/tun and minutes. scripts/cluster-test.sh
// runs them:
//
//	scripts/cluster-test.sh                           the form of a few minutes, part of make test-system
//	scripts/cluster-test.sh --soak 30m                the linearizability of the store for as long as asked: make soak
//	scripts/cluster-test.sh --geo                     latency between sites: make geo, make geo-store
//	scripts/cluster-test.sh --full                    every number as large as promised
//	scripts/cluster-test.sh -run Single -cluster.seed 7
//
// Whatever is random follows from a seed that is printed. Without root or TUN devices the tests are skipped. A test
// that fails shows the end of every node's log, and keeps all of them with the data in the directory that it names, if
// -cluster.keep is given.
//
// TestLifeOfACluster is the one to read first: a cluster from its first evening to the loss of most homes, with the
// commands of the manual.
//
// The parts: fleet starts, breaks and mends nodes; chaos plans and carries out faults; traffic is clients whose every
// answer is recorded; history says whether such answers could come from a store with one copy; s3 is a client that
// never repeats a request.
package cluster
