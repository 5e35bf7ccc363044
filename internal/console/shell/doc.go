// Package shell is what the applications of the console have in common: it routes a request, finds its session, checks
// its permission and CSRF protection, calls the application's handler, and renders the page or the error in the layout.
//
// # How a page is made
//
// Pages are rendered on the server and work without JavaScript; small modules of our own make some of them quicker.
//
//   - An [Application] lists every page and form with the permission that it takes. A form is posted to the path of its
//     page; "do" in the query tells apart several forms of one page. A form that is refused shows its page again, with
//     the reason and what was typed.
//   - A handler gets a [Request] only after all checks of its route have passed.
//   - pages/*.html, here and in each application, are templates of html/template, executed with a [View]. They are
//     parsed into one set for each language, so the names of templates must be unique across applications.
//   - All words are in the catalogs of package i18n (docs/develop/translations.md).
//   - assets/console.css has the look: its first lines list the colours, sizes and components that pages are made of.
//
// # What a browser may do
//
// Nothing is loaded from elsewhere, and nothing runs that is not in assets: see securityHeaders. Forms of other sites
// are refused (forgery.go), besides that their cookies are not sent. What members have uploaded comes from another
// origin, the content origin (contents.go).
package shell
