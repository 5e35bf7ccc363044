package catalog

import (
	"fmt"
	"time"

	"grange/internal/cluster/catalog/catalogpb"
	"grange/internal/cluster/layout"
	"grange/internal/lib/id"
)

// This file converts between the package's types and their stored messages. The from… functions check what comes from
// disk or from another program, and answer ErrCorrupt.

func millis(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixMilli()
}

func fromMillis(ms int64) time.Time {
	if ms == 0 {
		return time.Time{}
	}
	return time.UnixMilli(ms).UTC()
}

// fixed copies raw to dst, whose length it must have.
func fixed(what string, dst, raw []byte) error {
	if len(raw) != len(dst) {
		return fmt.Errorf("%w: %s of %d bytes, want %d", ErrCorrupt, what, len(raw), len(dst))
	}
	copy(dst, raw)
	return nil
}

func toCluster(c Cluster) *catalogpb.Cluster {
	return &catalogpb.Cluster{
		Version: recordVersion, Id: c.ID[:], CreatedMs: millis(c.Created), Format: c.Format,
		Epoch: c.Epoch, Partitions: uint32(c.Partitions), Copies: uint32(c.Copies), StagedCopies: uint32(c.StagedCopies),
	}
}

func fromCluster(m *catalogpb.Cluster) (c Cluster, err error) {
	c = Cluster{
		Created: fromMillis(m.GetCreatedMs()), Format: m.GetFormat(), Epoch: m.GetEpoch(),
		Partitions: int(m.GetPartitions()), Copies: int(m.GetCopies()), StagedCopies: int(m.GetStagedCopies()),
	}
	return c, fixed("cluster id", c.ID[:], m.GetId())
}

func toNode(n Node) *catalogpb.Node {
	return &catalogpb.Node{
		Version: recordVersion, Id: n.ID[:], Zone: n.Zone, Capacity: n.Capacity, Witness: n.Witness,
		Address: n.Address, Disks: n.Disks, Program: n.Version, Format: n.Format, Proposed: toRole(n.Proposed), Name: n.Name,
	}
}

func toRole(r *layout.Role) *catalogpb.Role {
	if r == nil {
		return nil
	}
	return &catalogpb.Role{Zone: r.Zone, Capacity: r.Capacity, Witness: r.Witness}
}

func fromRole(m *catalogpb.Role) *layout.Role {
	if m == nil {
		return nil
	}
	return &layout.Role{Zone: m.GetZone(), Capacity: m.GetCapacity(), Witness: m.GetWitness()}
}

func fromNode(m *catalogpb.Node) (n Node, err error) {
	n = Node{
		Zone: m.GetZone(), Capacity: m.GetCapacity(), Witness: m.GetWitness(), Address: m.GetAddress(),
		Disks: m.GetDisks(), Version: m.GetProgram(), Format: m.GetFormat(), Proposed: fromRole(m.GetProposed()),
		Name: m.GetName(),
	}
	return n, fixed("node id", n.ID[:], m.GetId())
}

// groupRecord is a Group with what only the machine needs.
type groupRecord struct {
	Group
	lastReplica id.Replica // the highest number ever given
}

func toGroup(g groupRecord) *catalogpb.Group {
	m := &catalogpb.Group{Version: recordVersion, Id: uint32(g.ID), LastReplica: uint64(g.lastReplica)}
	for _, r := range g.Members {
		m.Members = append(m.Members, &catalogpb.Member{Replica: uint64(r.Replica), Node: r.Node[:], Learner: r.Learner})
	}
	return m
}

func fromGroup(m *catalogpb.Group) (groupRecord, error) {
	g := groupRecord{Group: Group{ID: id.Group(m.GetId())}, lastReplica: id.Replica(m.GetLastReplica())}
	for _, r := range m.GetMembers() {
		member := Member{Replica: id.Replica(r.GetReplica()), Learner: r.GetLearner()}
		if err := fixed("member's node id", member.Node[:], r.GetNode()); err != nil {
			return g, err
		}
		g.Members = append(g.Members, member)
	}
	return g, nil
}

func toAccount(a Account) *catalogpb.Account {
	return &catalogpb.Account{
		Version: recordVersion, Id: a.ID[:], Name: a.Name, CreatedMs: millis(a.Created), Description: a.Description,
		Closed: a.Closed, LimitBytes: a.BytesMax,
	}
}

func fromAccount(m *catalogpb.Account) (a Account, err error) {
	a = Account{
		Name: m.GetName(), Created: fromMillis(m.GetCreatedMs()), Description: m.GetDescription(),
		Closed: m.GetClosed(), BytesMax: m.GetLimitBytes(),
	}
	return a, fixed("account id", a.ID[:], m.GetId())
}

// versionFor is the version of what names the user of a key.
func versionFor(user string) uint32 {
	if user != "" {
		return userVersion
	}
	return recordVersion
}

func toAccessKey(k AccessKey) *catalogpb.AccessKey {
	return &catalogpb.AccessKey{
		Version: versionFor(k.User), Id: k.ID, Secret: k.Secret, Name: k.Name, Account: k.Account[:],
		CreatedMs: millis(k.Created), ExpiresMs: millis(k.Expires), Disabled: k.Disabled,
		CreateBuckets: k.CreateBuckets, Narrowed: k.Narrowed, Scope: toScope(k.Scope), User: k.User,
	}
}

func fromAccessKey(m *catalogpb.AccessKey) (k AccessKey, err error) {
	k = AccessKey{
		ID: m.GetId(), Secret: m.GetSecret(), Name: m.GetName(),
		Created: fromMillis(m.GetCreatedMs()), Expires: fromMillis(m.GetExpiresMs()), Disabled: m.GetDisabled(),
		CreateBuckets: m.GetCreateBuckets(), Narrowed: m.GetNarrowed(), Scope: fromScope(m.GetScope()), User: m.GetUser(),
	}
	return k, fixed("key's account id", k.Account[:], m.GetAccount())
}

func toUser(u User) *catalogpb.User {
	m := &catalogpb.User{
		Version: recordVersion, Id: u.ID, Name: u.Name, Account: u.Account[:],
		CreatedMs: millis(u.Created),
	}
	for _, p := range u.Policies {
		m.Policies = append(m.Policies, &catalogpb.UserPolicy{Name: p.Name, Document: p.Document})
	}
	return m
}

func fromUser(m *catalogpb.User) (u User, err error) {
	u = User{ID: m.GetId(), Name: m.GetName(), Created: fromMillis(m.GetCreatedMs())}
	for _, p := range m.GetPolicies() {
		u.Policies = append(u.Policies, UserPolicy{Name: p.GetName(), Document: p.GetDocument()})
	}
	return u, fixed("user's account id", u.Account[:], m.GetAccount())
}

func toScope(scope []Grant) (ms []*catalogpb.ScopeGrant) {
	for _, g := range scope {
		ms = append(ms, &catalogpb.ScopeGrant{Bucket: uint64(g.Bucket), Rights: uint32(g.Rights)})
	}
	return ms
}

func fromScope(ms []*catalogpb.ScopeGrant) (scope []Grant) {
	for _, m := range ms {
		scope = append(scope, Grant{Bucket: id.Bucket(m.GetBucket()), Rights: Rights(m.GetRights())})
	}
	return scope
}

func toBucket(b Bucket) *catalogpb.Bucket {
	m := &catalogpb.Bucket{
		Version: recordVersion, Id: uint64(b.ID), Name: b.Name, Account: b.Account[:], CreatedMs: millis(b.Created),
		Region: b.Region, LimitBytes: b.Limits.Bytes, LimitObjects: b.Limits.Objects,
		Copies: uint32(b.Copies),
	}
	for _, r := range b.Ranges {
		m.Ranges = append(m.Ranges, &catalogpb.KeyRange{From: []byte(r.From), Group: uint32(r.Group)})
	}
	for _, g := range b.Grants {
		m.Grants = append(m.Grants, &catalogpb.KeyGrant{Key: g.AccessKeyID, Rights: uint32(g.Rights)})
	}
	for _, a := range b.Aliases {
		m.Aliases = append(m.Aliases, &catalogpb.Alias{Name: a.Name, Key: a.Key})
	}
	return m
}

func fromBucket(m *catalogpb.Bucket) (b Bucket, err error) {
	b = Bucket{
		ID: id.Bucket(m.GetId()), Name: m.GetName(), Created: fromMillis(m.GetCreatedMs()), Region: m.GetRegion(),
		Limits: Limits{Bytes: m.GetLimitBytes(), Objects: m.GetLimitObjects()},
		Copies: int(m.GetCopies()),
	}
	for _, r := range m.GetRanges() {
		b.Ranges = append(b.Ranges, KeyRange{From: string(r.GetFrom()), Group: id.Group(r.GetGroup())})
	}
	for _, g := range m.GetGrants() {
		b.Grants = append(b.Grants, KeyGrant{AccessKeyID: g.GetKey(), Rights: Rights(g.GetRights())})
	}
	for _, a := range m.GetAliases() {
		b.Aliases = append(b.Aliases, Alias{Name: a.GetName(), Key: a.GetKey()})
	}
	if len(b.Ranges) == 0 {
		return b, fmt.Errorf("%w: bucket %d has no key range", ErrCorrupt, b.ID)
	}
	return b, fixed("bucket's account id", b.Account[:], m.GetAccount())
}

// toLayout writes each node once and names it by its place from then on.
func toLayout(l Layout) *catalogpb.Layout {
	m := &catalogpb.Layout{
		Version: recordVersion, Epoch: l.Epoch, Copies: uint32(l.Copies), CreatedMs: millis(l.Created),
		Usual: uint32(l.Usual),
	}
	for _, c := range l.Chosen {
		m.Chosen = append(m.Chosen, &catalogpb.BucketCopies{Bucket: uint64(c.Bucket), Copies: uint32(c.Copies)})
	}
	place := make(map[id.Node]uint32)
	for _, nodes := range l.Partitions {
		for _, n := range nodes {
			if _, known := place[n]; !known {
				place[n] = uint32(len(m.Nodes))
				m.Nodes = append(m.Nodes, n[:])
			}
			m.Slots = append(m.Slots, place[n])
		}
	}
	for _, f := range l.Former {
		m.Former = append(m.Former, &catalogpb.Former{Node: f.Node[:], Partitions: f.Partitions})
	}
	for _, n := range l.Proven {
		m.Proven = append(m.Proven, n[:])
	}
	return m
}

func fromLayout(m *catalogpb.Layout) (Layout, error) {
	l := Layout{
		Epoch: m.GetEpoch(), Copies: int(m.GetCopies()), Created: fromMillis(m.GetCreatedMs()),
		Usual: int(m.GetUsual()),
	}
	for _, c := range m.GetChosen() {
		l.Chosen = append(l.Chosen, BucketCopies{id.Bucket(c.GetBucket()), int(c.GetCopies())})
	}
	nodes := make([]id.Node, len(m.GetNodes()))
	for i, raw := range m.GetNodes() {
		if err := fixed("layout's node id", nodes[i][:], raw); err != nil {
			return l, err
		}
	}
	for _, f := range m.GetFormer() {
		former := Former{Partitions: f.GetPartitions()}
		if err := fixed("former holder's id", former.Node[:], f.GetNode()); err != nil {
			return l, err
		}
		l.Former = append(l.Former, former)
	}
	for _, raw := range m.GetProven() {
		var n id.Node
		if err := fixed("proven holder's id", n[:], raw); err != nil {
			return l, err
		}
		l.Proven = append(l.Proven, n)
	}
	slots := m.GetSlots()
	if len(slots) == 0 {
		return l, nil
	}
	if l.Copies <= 0 || len(slots)%l.Copies != 0 {
		return l, fmt.Errorf("%w: layout of %d slots and %d copies", ErrCorrupt, len(slots), l.Copies)
	}
	placed := make([]id.Node, len(slots))
	for i, slot := range slots {
		if int(slot) >= len(nodes) {
			return l, fmt.Errorf("%w: layout names node %d of %d", ErrCorrupt, slot, len(nodes))
		}
		placed[i] = nodes[slot]
	}
	for i := 0; i < len(placed); i += l.Copies {
		l.Partitions = append(l.Partitions, placed[i:i+l.Copies:i+l.Copies])
	}
	return l, nil
}
