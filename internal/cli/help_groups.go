package cli

import (
	"strings"

	"github.com/spf13/cobra"
)

// helpGroup is a heading in a command's help, with the names of the subcommands below it.
type helpGroup struct{ title, commands string }

// helpGroups divides long lists of subcommands by task. The key is the path of their parent.
var helpGroups = map[string][]helpGroup{
	"grange": {
		{"Getting started", "server setup status config"},
		{"People and single sign-on", "person group login recovery-key association"},
		{"Mail", "mail list"},
		{"Websites and DNS", "site route domain dns reach"},
		{"S3 storage", "account user key bucket kms presign webhook"},
		{"Applications with failover", "app run lease postgres etcd"},
		{"Cluster", "node layout disk upgrade clock"},
		{"Security", "secret token abuse"},
		{"Backup and recovery", "backup restore keyfile recover generation"},
		{"Migration", "migrate export"},
		{"Monitoring and diagnosis", "alert journal worker support-bundle inspect bench"},
		{"About this program", "help version completion"},
	},
	"grange person": {
		{"Adding people", "create invite invitations requests rules"},
		{"Viewing and changing", "list show overview update"},
		{"Access", "recover suspend reinstate grants"},
		{"Departures", "export close hand-over erase"},
	},
	"grange mail": {
		{"Setup", "domain address relay allow"},
		{"Diagnosis", "check test trace reports"},
		{"Queue", "queue retry drop"},
		{"Sending limits", "limits stop resume"},
	},
	"grange list": {
		{"Lists", "create show set delete import export"},
		{"Subscribers", "subscribers subscribe unsubscribe"},
		{"Moderation", "held approve reject"},
	},
	"grange app": {
		{"Applications", "install list status logs recipe remove"},
		{"Changes", "upgrade rollback restore"},
		{"This machine", "enable disable agent supervise"},
	},
	"grange postgres": {
		{"Clusters and members", "create configure status change remove-member remove"},
		{"Databases", "add-database exec"},
		{"Backups", "backup drill restore-database repair-archive"},
	},
	"grange site": {
		{"Sites", "create list show domain password delete"},
		{"Publishing", "deploy versions rollback"},
		{"Abuse", "freeze thaw"},
	},
}

// groupSubcommands puts the subcommands of c under their headings, if helpGroups has any.
func groupSubcommands(c *cobra.Command) {
	for _, g := range helpGroups[c.CommandPath()] {
		c.AddGroup(&cobra.Group{ID: g.title, Title: g.title + ":"})
		for name := range strings.FieldsSeq(g.commands) {
			subcommand(c, name).GroupID = g.title
		}
	}
}

// identitiesHelp tells apart the four commands whose names all suggest somebody who signs in.
const identitiesHelp = `Which command manages what:

    person    someone who signs in, with mail, files and calendars
    account   the owner of buckets and a quota; each person has one
    user      an S3 (IAM) identity within an account; it cannot sign in
    login     an application that people sign in to (an OIDC client)`

// identityGroup is a group whose help also points to the commands that it may be mistaken for.
func identityGroup(use, short string, children ...*cobra.Command) *cobra.Command {
	c := group(use, short, children...)
	c.Long = short + ".\n\n" + identitiesHelp
	return c
}
