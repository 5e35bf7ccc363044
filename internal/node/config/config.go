package config

import "time"

// Config holds the settings of a node, in the order of the file: what is set most, then the sections. [Default] is what
// holds for settings that nobody gave. The tags are explained at [Setting].
type Config struct {
	// Name is what people call the node: 1 to 32 lower-case letters, digits, dots and hyphens. The default is the name
	// of its machine. Where another node has it, it gets a number. It is what the node proposes when it joins; later
	// "grange node rename" changes it.
	Name string `koanf:"name"`
	// Zone is where the node stands: what one power cut or one cut fibre takes away together. Copies of a block, and the
	// voters of a group, stand in different zones. It is what the node proposes when it joins; later "grange layout
	// assign" changes it.
	Zone string `koanf:"zone"`
	// Capacity is how much the node offers for blocks, in bytes. 0 is what its block directories have. It is what the
	// node proposes when it joins; later "grange layout assign" changes it. For a witness it is how much it may keep in
	// trust for homes that are away; 0 is a quarter of the disk that has its data directory.
	Capacity Size `koanf:"capacity"`
	// Join is an invitation: at its first start the node asks the cluster of it to be let in. It is a file with the token
	// that "grange node invite" printed, or "-" to be asked for it, or the token itself; but all users of a machine see
	// the words of a command. A node that is a member already ignores a token of its own cluster, so it may stay where it
	// was written.
	Join string `koanf:"join"`
	// Gateway makes the node one that stores no blocks and does not vote: it answers clients with what others hold.
	Gateway bool `koanf:"gateway"`
	// Witness makes the node one that votes and keeps metadata. It holds no blocks, but while a home is away it keeps the
	// copies that are written meanwhile, as far as its capacity goes. Two homes and a cheap witness are a good cluster.
	Witness bool `koanf:"witness"`
	// DataDir is the directory for the node's identity, its metadata and, unless BlockDirs says otherwise, its content.
	// The default is $STATE_DIRECTORY if systemd sets it, else /var/lib/grange for root, else $XDG_STATE_HOME/grange,
	// else ~/.local/share/grange.
	DataDir string `koanf:"data_dir"`
	// BlockDirs are the directories for the content of large objects, one per disk: in the file a list of tables
	// {path, capacity}, in the environment and on the command line PATH or PATH=CAPACITY, separated by commas.
	// Without a capacity a directory uses its whole file system. The default is one directory, blocks, in DataDir.
	BlockDirs []BlockDir `koanf:"block_dirs"`
	// EncryptionKeyFile is a file with the keys that objects are encrypted with, the same on all nodes: one per line, 32
	// bytes in base64, as "openssl rand -base64 32" prints them. The first encrypts what is written, the others are for
	// reading. It must not lie in a data directory, and what is lost with it is lost for good. Without it objects are
	// encrypted only with keys that clients send.
	EncryptionKeyFile string `koanf:"encryption_key_file"`
	// Memory is what the process aims to stay within, in bytes. Caches and the number of requests whose bodies are in
	// work at once follow from it.
	Memory Size `koanf:"memory"`
	// StopTimeout is how long requests in flight may take to finish when the node is asked to stop.
	StopTimeout time.Duration `koanf:"stop_timeout"`

	// S3Listen is the address of the S3 API, or "off". Every request to it is authenticated, so it listens on all
	// interfaces.
	S3Listen string `koanf:"s3.listen"`
	// S3RootDomains are the domains under which a bucket is a host name: with "s3.example.org" a request to
	// photos.s3.example.org is one to the bucket photos. Path-style requests always work.
	S3RootDomains []string `koanf:"s3.root_domains"`
	// Region is the region that the S3 API gives as its own.
	Region string `koanf:"s3.region" name:"region"`
	// StrictRegion refuses requests that were signed for another region. Otherwise any region is accepted.
	StrictRegion bool `koanf:"s3.strict_region" name:"strict_region"`
	// SignatureV2 accepts S3 requests that are signed by AWS Signature Version 2 too: URLs and forms of "aws s3 presign"
	// and boto3 with their defaults and the region us-east-1, and older programs. It covers less of a request than
	// version 4.
	SignatureV2 bool `koanf:"s3.signature_v2" name:"signature_v2"`
	// NewBuckets says how open a bucket is when it is made: "closed", as on AWS since April 2023 (access control lists do
	// not count, and public access is blocked), or "open", as on AWS before, which Mastodon, PeerTube, Discourse and
	// others expect. It is about all nodes: name it on one of them, or the same on several. Where they contradict each
	// other it is "closed", and so it is when nobody says anything. "grange account new-buckets" says it for one account.
	// Buckets that are there stay as they are.
	NewBuckets string `koanf:"s3.new_buckets" name:"new_buckets"`

	// K2VListen is the address of the K2V API, the key-value API of Garage, such as ":3904", or "off".
	K2VListen string `koanf:"k2v.listen"`
	// K2VDomain is a name under which the K2V API is found at WebListen and WebTLSListen, too, such as "k2v.example.org".
	K2VDomain string `koanf:"k2v.domain"`

	// LDAPListen is the address at which other programs find people and groups by LDAP, such as ":389", or "off". From
	// other machines it takes passwords only after StartTLS, for which TLSCertFile is needed.
	LDAPListen string `koanf:"ldap.listen"`
	// LDAPTLSListen is the address for the same over TLS from the start, such as ":636", or "off".
	LDAPTLSListen string `koanf:"ldap.tls_listen"`
	// LDAPBase is the name that all names of people and groups end in there. Programs have it in their own settings, so
	// choose it once, and the same on all nodes.
	LDAPBase string `koanf:"ldap.base"`

	// MailHost is the name under which mail servers and mail programs find the nodes, such as "mail.example.org": the
	// target of MX records, and the name in the certificate. Give all nodes the same.
	MailHost string `koanf:"mail.host"`
	// SMTPListen is the address at which mail from other servers comes in, such as ":25", or "off".
	SMTPListen string `koanf:"mail.smtp_listen" name:"smtp_listen"`
	// SubmissionListen is the address at which members' programs send mail, such as ":587", or "off". From other machines
	// it takes passwords only after STARTTLS. The certificate is TLSCertFile, or comes by ACME.
	SubmissionListen string `koanf:"mail.submission_listen" name:"submission_listen"`
	// SubmissionTLSListen is the address for the same over TLS from the start, such as ":465", or "off".
	SubmissionTLSListen string `koanf:"mail.submission_tls_listen" name:"submission_tls_listen"`
	// LMTPListen is the address at which a mail server of your own hands mail over, such as "127.0.0.1:24", or "off". It
	// serves MailTrustedClients only.
	LMTPListen string `koanf:"mail.lmtp_listen" name:"lmtp_listen"`
	// IMAPListen is the address at which members' programs read mail, such as ":143", or "off". From other machines it
	// takes passwords only after STARTTLS.
	IMAPListen string `koanf:"mail.imap_listen" name:"imap_listen"`
	// IMAPTLSListen is the address for the same over TLS from the start, such as ":993", or "off".
	IMAPTLSListen string `koanf:"mail.imap_tls_listen" name:"imap_tls_listen"`
	// ManageSieveListen is the address at which members' programs edit their Sieve scripts, such as ":4190", or "off".
	ManageSieveListen string `koanf:"mail.managesieve_listen" name:"managesieve_listen"`
	// MailMessageSize is the largest message, in bytes. An attachment grows by more than a third in a message.
	MailMessageSize Size `koanf:"mail.message_size"`
	// MailResolver is the IP address and port of the DNS resolver for mail, such as "127.0.0.1:53". The default is those
	// of /etc/resolv.conf. DANE needs one on this machine that validates DNSSEC, such as Unbound.
	MailResolver string `koanf:"mail.resolver"`
	// MailTrustedClients are the addresses or networks whose mail is not checked, greylisted or slowed down. They cannot
	// relay. The default is this machine; "none" is nobody, for where a proxy on this machine lets strangers in.
	MailTrustedClients []string `koanf:"mail.trusted_clients"`
	// MailPrivateTargets are the private addresses or networks to which mail is sent when an MX record leads there.
	// Without them it goes to public addresses only, and to the relays that you name.
	MailPrivateTargets []string `koanf:"mail.private_targets"`
	// MailBlockLists are the DNS block lists in which senders and your own exits are looked up, such as
	// "zen.spamhaus.org". Read their terms first.
	MailBlockLists []string `koanf:"mail.block_lists"`
	// MailMilters are filters that see mail from other servers by the milter protocol, each as host:port or as the path
	// of a socket. While one does not answer, senders are told to come back later.
	MailMilters []string `koanf:"mail.milters"`
	// MailRspamd is the URL of an rspamd that judges mail from other servers, such as "http://127.0.0.1:11333". While it
	// does not answer, senders are told to come back later.
	MailRspamd string `koanf:"mail.rspamd"`

	// FetchPrivateTargets are the private addresses or networks that members may have a node connect to: for calendar
	// subscriptions, push messages and mail imports. Every member can then reach every port there.
	FetchPrivateTargets []string `koanf:"fetch.private_targets"`

	// ConsoleListen is the address of the pages for people, where they log in and look after their account, such as
	// "127.0.0.1:3905", or "off". It speaks plain HTTP: for this machine, or for a proxy in front of it.
	ConsoleListen string `koanf:"console.listen"`
	// ConsoleDomain is the name under which people find these pages at WebTLSListen, too, or behind your own proxy, such
	// as "example.org". Other programs log people in there. Passkeys hang on it, so that it is hard to change later.
	ConsoleDomain string `koanf:"console.domain"`
	// ConsoleContentDomain is the name from which browsers get the members' files, so that no file runs as a part of the
	// pages. It has to lead where the pages are. Default: "dl." and WebDomain; where only ConsoleDomain is set, "dl." and
	// that.
	ConsoleContentDomain string `koanf:"console.content_domain"`
	// ConsoleName is what the pages call the association.
	ConsoleName string `koanf:"console.name"`

	// DAVListen is the address of files, calendars and contacts by WebDAV, CalDAV and CardDAV, such as "127.0.0.1:3906",
	// or "off". It speaks plain HTTP: for this machine, or for a proxy in front of it.
	DAVListen string `koanf:"dav.listen"`
	// DAVDomain is the name under which people's devices find them at WebTLSListen, or behind your own proxy, such as
	// "dav.example.org".
	DAVDomain string `koanf:"dav.domain"`
	// SFTPListen is the address at which people reach their files and sites by SFTP, such as ":2222", or "off".
	SFTPListen string `koanf:"sftp.listen"`

	// WebListen is the address of the members' sites, such as ":3902", or "off". It shows, to everybody, what buckets
	// with a website configuration hold, by the name of the host that is asked for.
	WebListen string `koanf:"web.listen"`
	// WebTLSListen is the address for the same sites over HTTPS, such as ":443", or "off". Their certificates come by
	// ACME, or from TLSCertFile where its names fit.
	WebTLSListen string `koanf:"web.tls_listen"`
	// WebDomain is the domain under which each site has a name: with "example.site" the site blog is blog.example.site.
	// Browsers find everything under "localhost" on their own machine. Let it be a domain that nothing else uses: sites
	// can read its cookies, and ruin its reputation.
	WebDomain string `koanf:"web.domain"`
	// WebContact is where visitors report a site that deceives people, a mail address or a URL. Each site tells it at
	// /.well-known/report.
	WebContact string `koanf:"web.contact"`
	// TrustedProxies are the addresses or networks of reverse proxies in front of this node, such as "192.0.2.7" or
	// "10.0.0.0/24". What others say in headers like X-Forwarded-For is not passed on to the programs behind routes.
	TrustedProxies []string `koanf:"web.trusted_proxies" name:"trusted_proxies"`

	// ACMEEmail has certificates ordered for the sites by ACME, from Let's Encrypt unless ACMEDirectory names another
	// authority. It is where that may write to. By it you accept the authority's terms. Give all nodes the same.
	ACMEEmail string `koanf:"acme.email"`
	// ACMEDirectory is the URL of the authority's directory. An authority of your own needs no ACMEEmail.
	ACMEDirectory string `koanf:"acme.directory"`
	// ACMECAFile is a PEM file with certificates that are trusted, besides those of the system, when speaking with the
	// authority: for one of your own.
	ACMECAFile string `koanf:"acme.ca_file"`
	// ACMEProfile is the kind of certificate to ask for, as the authority calls it, such as "shortlived" at Let's Encrypt
	// for six days. Without it the authority chooses.
	ACMEProfile string `koanf:"acme.profile"`
	// ACMEWildcards are domains of which one certificate serves all names directly below: with "example.site" the one for
	// *.example.site. The nameserver proves that they are yours, so ACMENameserver and ACMENameserverKeyFile are needed.
	ACMEWildcards []string `koanf:"acme.wildcards"`
	// ACMENameserver is the host and port of the nameserver that lets the zones of ACMEWildcards be changed by DNS itself
	// (RFC 2136), as BIND, Knot and PowerDNS do.
	ACMENameserver string `koanf:"acme.nameserver"`
	// ACMENameserverKeyFile is a file with the key for ACMENameserver, as tsig-keygen prints it.
	ACMENameserverKeyFile string `koanf:"acme.nameserver_key_file"`

	// DNSListen is the address of the authoritative name server, for UDP and TCP, such as ":53", or "off". It answers for
	// the zones of "grange dns zone add".
	DNSListen string `koanf:"dns.listen"`

	// AdminListen is the address of the admin API, health and metrics. It speaks plain HTTP with a bearer token, so by
	// default it listens on this machine only.
	AdminListen string `koanf:"admin.listen"`
	// AdminTokenFile is a file with the bearer token of the admin API. The default is admin-token in DataDir, which is
	// made at the first start. GRANGE_ADMIN_TOKEN gives the token itself and goes before the file.
	AdminTokenFile string `koanf:"admin.token_file"`
	// MetricsOpen serves /metrics without the token, for a Prometheus that cannot send one.
	MetricsOpen bool `koanf:"admin.metrics_open" name:"metrics_open"`

	// TLSCertFile is a PEM file with the certificate chain for clients. With it and TLSKeyFile the S3 API speaks HTTPS
	// only. The file is read again when it changes.
	TLSCertFile string `koanf:"tls.cert_file"`
	// TLSKeyFile is a PEM file with the private key for TLSCertFile.
	TLSKeyFile string `koanf:"tls.key_file"`

	// RPCListen is the address for other nodes. All that is said there is encrypted, and only members are listened to.
	RPCListen string `koanf:"cluster.listen" name:"rpc_listen"`
	// RPCPublicAddr is the host and port at which other nodes reach this one, when that is not the address that it sees
	// itself: behind a router that forwards a port, or under a name that follows a changing address.
	RPCPublicAddr string `koanf:"cluster.public_addr" name:"rpc_public_addr"`
	// LANDiscovery lets the node find members that moved, and be found by them, on its local networks: while one is
	// missing it calls there, at UDP port 3901. What it says is its key and its addresses. A node that listens on one
	// address only calls on the network of that one.
	LANDiscovery bool `koanf:"cluster.lan_discovery" name:"lan_discovery"`
	// Reads is the read consistency mode; reads are linearizable in each. "lease" reads from the local replicas under
	// leases, and vouches that this machine is never paused together with its clock. "index" asks a majority for each
	// read, in one or two round trips, and trusts no clock. "auto" uses leases on physical machines, and "index" on
	// virtual machines and after a clock jump. Nodes may differ; "grange status" shows the mode in effect.
	Reads string `koanf:"cluster.reads" name:"reads"`
	// ShareKey sends the keys of EncryptionKeyFile to a node that joins without any, once it has been accepted. The node
	// stores them in the directory "keys" beside its settings file. Without it such a node is refused.
	ShareKey bool `koanf:"cluster.share_key" name:"share_key"`
	// StaleReads lets members log in at this node while it cannot reach a majority, and read their mail, files and
	// calendars from its replicas, marked as possibly out of date. Passwords and rights that were revoked elsewhere
	// meanwhile still work for that. Writes are refused.
	StaleReads bool `koanf:"cluster.stale_reads" name:"stale_reads"`

	// PublicAddresses are the IP addresses at which the internet reaches this node, in place of those that it learns:
	// for a single zone behind a router, or for a relay in front of the node. "none" keeps the node out of DNS.
	PublicAddresses []string `koanf:"public.addresses"`
	// PublicPorts are the outer ports of services that listen on another port or on loopback, such as "smtp=25" where the
	// router forwards port 25 to 2525. Other zones probe these. "imap=off" is for a service of the local network only.
	PublicPorts []string `koanf:"public.ports"`
	// PublicStopDelay is how long a node that is asked to stop goes on serving after it has left the answers of the
	// cluster's name servers, before StopTimeout begins. It applies only if another site takes over, and not to a restart
	// by SIGUSR2.
	PublicStopDelay time.Duration `koanf:"public.stop_delay"`
	// PortMapping asks the router to forward the public ports and the cluster port to this machine: "off", "auto", "pcp",
	// "nat-pmp" or "upnp".
	PortMapping string `koanf:"public.port_mapping" name:"port_mapping"`
	// Router is the IPv4 address of the router for PortMapping. The default is the default gateway.
	Router string `koanf:"public.router"`
	// ProxyProtocolFrom are the addresses or networks of relays that begin each connection with a PROXY protocol header.
	// Their connections without one are closed. Each of them can pose as any client.
	ProxyProtocolFrom []string `koanf:"public.proxy_protocol_from" name:"proxy_protocol_from"`

	// Compression says whether content is compressed on disk: "auto" (zstd, where it pays) or "none".
	Compression string `koanf:"storage.compression" name:"compression"`
	// ReserveSpace is the free space, in bytes, that each disk keeps for deletes and metadata: writes of content are
	// refused before it is touched. 0 keeps a 64th of the disk's capacity, and at least room for two segments.
	ReserveSpace Size `koanf:"storage.reserve_space" name:"reserve_space"`
	// RepairRate is how many bytes a second this node moves at most to mend copies: what it fetches for itself, and what
	// it brings to nodes that were away. It leaves the line of a home to its people. 0 is no limit.
	RepairRate Size `koanf:"storage.repair_rate" name:"repair_rate"`
	// RepairRateHours are the hours of the day, in the machine's time, in which RepairRate holds: "7-23" is from seven in
	// the morning to eleven at night. Without them it always holds.
	RepairRateHours string `koanf:"storage.repair_rate_hours" name:"repair_rate_hours"`
	// GCGrace is how long a block that no object names is kept before it may be deleted.
	GCGrace time.Duration `koanf:"storage.gc_grace" name:"gc_grace"`

	// AlertDelay is how long a trouble lasts before the targets of "grange alert" are told, and how long it is gone
	// before they are told that it is over. Give all nodes the same.
	AlertDelay time.Duration `koanf:"alert.delay"`

	// LogLevel is the least level that is logged: "debug", "info", "warn" or "error".
	LogLevel string `koanf:"log.level"`
	// LogFormat is "text" or "json".
	LogFormat string `koanf:"log.format"`

	// OTLPEndpoint is the base URL of an OpenTelemetry collector, http(s)://host:4318, that traces of requests are sent
	// to. They go to its path v1/traces, as protobuf over HTTP. Without one there are no traces. Give it to all nodes of
	// a cluster: each tells its own part.
	OTLPEndpoint string `koanf:"trace.endpoint" name:"otlp_endpoint"`
	// TraceRatio is the share of requests that are traced, from 0 to 1. The node that a client speaks with decides for
	// all.
	TraceRatio float64 `koanf:"trace.ratio"`
}

// BlockDir is a directory for the content of large objects.
type BlockDir struct {
	// Path of the directory. It is made at the first start and must be there at every later one.
	Path string `koanf:"path" json:"path"`
	// Capacity is the most that the directory may hold, in bytes; 0 is the whole file system.
	Capacity Size `koanf:"capacity" json:"capacity"`
}

// Off is the address of a service that the node does without.
const Off = "off"

// Bounds of settings.
const (
	// MemoryMin is the least budget that a node works within.
	MemoryMin = 96 << 20
	// BlockDirsMax is the largest number of block directories.
	BlockDirsMax = 64
)

// Default is the configuration of a node that was told nothing. getenv looks up environment variables, uid is that of
// the process.
func Default(getenv func(string) string, uid int) Config {
	return Config{
		DataDir:       defaultDataDir(getenv, uid),
		S3Listen:      ":3900",
		RPCListen:     ":3901",
		LANDiscovery:  true,
		Zone:          "home",
		WebListen:     Off,
		WebTLSListen:  Off,
		WebDomain:     "localhost",
		AdminListen:   "127.0.0.1:3903",
		ConsoleListen: Off,
		ConsoleName:   "Grange",
		DAVListen:     Off,
		DNSListen:     Off,
		SFTPListen:    Off,
		K2VListen:     Off,
		LDAPListen:    Off,
		LDAPTLSListen: Off,
		LDAPBase:      "dc=grange",
		Region:        "grange",
		SignatureV2:   true,
		Reads:         "auto",
		Compression:   "auto",
		Memory:        384 << 20,
		AlertDelay:    5 * time.Minute,
		GCGrace:       time.Hour,
		StopTimeout:   30 * time.Second,
		LogLevel:      "info",
		LogFormat:     "text",
		TraceRatio:    1,

		PublicStopDelay: 20 * time.Second,

		SMTPListen:          Off,
		SubmissionListen:    Off,
		SubmissionTLSListen: Off,
		LMTPListen:          Off,
		IMAPListen:          Off,
		IMAPTLSListen:       Off,
		ManageSieveListen:   Off,
		MailHost:            "localhost",
		MailMessageSize:     80 << 20,

		PortMapping: Off,
	}
}

func defaultDataDir(getenv func(string) string, uid int) string {
	// systemd makes the directory of StateDirectory= and passes its name on.
	if dir := getenv("STATE_DIRECTORY"); dir != "" {
		return dir
	}
	if uid == 0 {
		return "/var/lib/grange"
	}
	if dir := getenv("XDG_STATE_HOME"); dir != "" {
		return dir + "/grange"
	}
	if home := getenv("HOME"); home != "" {
		return home + "/.local/share/grange"
	}
	return ""
}
