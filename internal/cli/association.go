package cli

import "github.com/spf13/cobra"

func (a *app) associationCommand() *cobra.Command {
	return group("association", "The association's own affairs: members, books and votes",
		a.membersCommand(), a.booksCommand(), a.voteCommand())
}
