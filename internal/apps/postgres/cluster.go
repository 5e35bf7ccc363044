// Package postgres manages PostgreSQL clusters that Patroni runs beside the nodes, one member in each zone.
//
// Grange replicates no database. A cluster gets a bucket, which holds Patroni's keys and pgBackRest's repository; an
// access key; passwords; and TCP routes, one to the primary and two to each member. [Service] keeps these, and reads
// the cluster's state from the bucket. It also does what Patroni leaves undone: it resets a cluster that has lost all
// its members, lets a single member commit alone, and replaces a primary that answers but does not write. Package
// pgsite turns [SiteSettings] into the files of one machine.
package postgres

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/id"
	"grange/internal/lib/phrase"
	"grange/internal/store/db"
)

const (
	maxClusters = 6
	maxMembers  = 7

	// A cluster uses portsPerCluster loopback ports, from its own port on. New ones take the next free range.
	firstPort       = 5440
	portsPerCluster = 20

	defaultRetentionDays = 14
	maxRetentionDays     = 3650

	// minVersion is the first major version of PostgreSQL whose standbys follow a new primary without a restart.
	minVersion = 13
)

// clusterRecord is what the catalog keeps of a cluster. Like all secret settings, it is sealed.
type clusterRecord struct {
	Name          string    `json:"name"`
	Port          int       `json:"port"`
	RetentionDays int       `json:"retention_days"`
	Created       time.Time `json:"created"`
	// Bucket is 0 until the creation has finished.
	Bucket      id.Bucket `json:"bucket,omitempty"`
	AccessKeyID string    `json:"access_key_id"`
	Passwords   Passwords `json:"passwords"`
	// Version is PostgreSQL's major version, which the first member decides.
	Version int            `json:"version,omitempty"`
	Members []memberRecord `json:"members,omitempty"`
	Source  *RestoreSource `json:"source,omitempty"`
	// FormerAccessKeyID is the key from before the last reset, which needs format 6.
	FormerAccessKeyID string `json:"former_access_key_id,omitempty"`
	// Removed marks a cluster of which only the bucket with the backups is left.
	Removed bool `json:"removed,omitempty"`
}

var clusters = db.Setting[clusterRecord]{Prefix: catalog.PostgresSettings}

// memberRecord is the machine that runs a cluster's server in one zone.
type memberRecord struct {
	// Name is the member's name for Patroni and PostgreSQL. It never changes.
	Name string `json:"name"`
	Zone string `json:"zone"`
	Node string `json:"node"`
	// Number, from 1 to maxMembers, selects the ports and names of the member's routes.
	Number int       `json:"number"`
	Joined time.Time `json:"joined"`
}

// Passwords are those of PostgreSQL's administrative roles and of Patroni's REST API.
type Passwords struct {
	Superuser   string `json:"superuser"`
	Replication string `json:"replication"`
	Rewind      string `json:"rewind"`
	API         string `json:"api"`
}

// RestoreSource names the backups from which a cluster starts.
type RestoreSource struct {
	Cluster string `json:"cluster"`
	Bucket  string `json:"bucket"`
	// Time is the recovery target; nil means the end of the WAL archive.
	Time *time.Time `json:"time,omitempty"`
}

var namePattern = regexp.MustCompile(`^[a-z][a-z0-9]{0,19}$`)

// ValidName checks a cluster's name. It has no hyphen, so that the routes and units of two clusters never share a name.
func ValidName(name string) error {
	if !namePattern.MatchString(name) {
		return refusal(phrase.Invalid, "the name %.40q must be 1 to 20 lower-case letters and digits, a letter first", name)
	}
	return nil
}

func refusal(kind phrase.Kind, format string, args ...any) error {
	return &phrase.Error{Kind: kind, Detail: fmt.Sprintf(format, args...)}
}

func (c *clusterRecord) bucketName() string { return "pg-" + c.Name }

// accountPrefix has a space, which the account of a person or group cannot have.
const accountPrefix = "PostgreSQL "

func (c *clusterRecord) accountName() string { return accountPrefix + c.Name }

// serverPort and apiPort are where PostgreSQL and Patroni listen on each member's machine.
func (c *clusterRecord) serverPort() int { return c.Port + 1 }
func (c *clusterRecord) apiPort() int    { return c.Port + 2 }

// serverRoutePort and apiRoutePort are where every node offers one member's PostgreSQL and Patroni.
func (c *clusterRecord) serverRoutePort(member int) int { return c.Port + 1 + 2*member }
func (c *clusterRecord) apiRoutePort(member int) int    { return c.Port + 2 + 2*member }

// addMember returns the member on a node, which it adds if the node has none yet.
func (c *clusterRecord) addMember(node, zone string, now time.Time) (memberRecord, error) {
	if slices.ContainsFunc(c.Members, func(m memberRecord) bool { return m.Zone == zone && m.Node != node }) {
		return memberRecord{}, refusal(phrase.Exists, "another machine in zone %q is a member of %s: stop its unit, "+
			"and run \"grange postgres remove-member\" first", zone, c.Name)
	}
	if i := slices.IndexFunc(c.Members, func(m memberRecord) bool { return m.Node == node }); i >= 0 {
		c.Members[i].Zone = zone
		return c.Members[i], nil
	}
	if len(c.Members) == maxMembers {
		return memberRecord{}, refusal(phrase.Invalid, "%s has %d members, which is the limit", c.Name, maxMembers)
	}
	added := memberRecord{Name: memberName(zone), Zone: zone, Node: node, Number: 1, Joined: now}
	for slices.ContainsFunc(c.Members, func(m memberRecord) bool { return m.Number == added.Number }) {
		added.Number++
	}
	for slices.ContainsFunc(c.Members, func(m memberRecord) bool { return m.Name == added.Name }) {
		added.Name += fmt.Sprintf("_%d", added.Number)
	}
	c.Members = append(c.Members, added)
	return added, nil
}

var otherCharacters = regexp.MustCompile(`[^a-z0-9]+`)

// memberName turns a zone's name into one that is valid for a replication slot, and that PostgreSQL does not take for
// a keyword in synchronous_standby_names.
func memberName(zone string) string {
	name := otherCharacters.ReplaceAllString(phrase.Fold(zone), "_")
	name = strings.Trim(name[:min(len(name), 40)], "_")
	if name == "" || name[0] < 'a' || name == "any" || name == "first" {
		return strings.TrimSuffix("site_"+name, "_")
	}
	return name
}
