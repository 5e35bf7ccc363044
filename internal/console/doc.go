// Package console is the pages by which members use and look after their association: they join, log in, see to their
// passwords and groups, and administrators to people.
//
// # How a page is made
//
// Pages are rendered here and work without JavaScript; small modules of our own make some of them quicker. What is seen
// comes from four places, each of which can be changed without the others:
//
//   - routes.go lists every page and form with the permission that it takes. A form is sent to the address of its
//     page; "do" in the query tells apart several forms of one page. A form that is refused shows its page again, with
//     the reason and what was typed.
//   - pages/*.html are the pages, as templates of html/template: they cannot forget to escape, take no tool and leave
//     no generated files. (Packages that this program links anyway bring html/template along, so it costs nothing.)
//   - All words are in the catalogs of package i18n (docs/develop/translations.md).
//   - assets/console.css has the look: its first lines list the colours, sizes and components that pages are made of.
//
// To see them while working on them: go run ./test/console -listen 127.0.0.1:8080
//
// # What a browser may do
//
// Nothing is loaded from elsewhere, and nothing runs that is not in assets: see securityHeaders. Forms of other sites
// are refused (forgery.go), besides that their cookies are not sent. What members have uploaded comes from another
// origin (contents.go).
package console
