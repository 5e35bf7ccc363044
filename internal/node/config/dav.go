package config

import "strings"

// HasDAV tells whether the node serves files, calendars and contacts by DAV.
func (c *Config) HasDAV() bool { return !c.Gateway && (c.DAVListen != Off || c.DAVDomain != "") }

func (c *Config) validateDAV() error {
	switch d := c.DAVDomain; {
	case c.Gateway && c.DAVListen != Off:
		return &Error{"dav.listen", c.DAVListen, "a gateway does not serve DAV: turn it on at a node that stores data"}
	case c.Gateway && c.SFTPListen != Off:
		return &Error{"sftp.listen", c.SFTPListen, "a gateway does not serve SFTP: turn it on at a node that stores data"}
	case d == "":
		return nil
	case !hostName.MatchString(d):
		return &Error{"dav.domain", d, "write it as dav.example.org, in lower case"}
	case d == c.ConsoleDomain || d == c.ConsoleContentDomain || strings.HasSuffix("."+d, "."+c.WebDomain):
		return &Error{"dav.domain", d, "take a name of its own: not that of the console, and not below web.domain"}
	case c.WebTLSListen == Off && c.DAVListen == Off && !c.Gateway:
		return &Error{"dav.domain", d, "devices log in over HTTPS: set web.tls_listen, or dav.listen for your own proxy"}
	}
	return nil
}
