package cli

import "github.com/spf13/cobra"

func (a *app) associationCommand() *cobra.Command {
	return group("association", "Manage the member register, bookkeeping and votes",
		a.membersCommand(), a.booksCommand(), a.voteCommand())
}
