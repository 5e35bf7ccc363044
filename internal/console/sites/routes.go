package sites

import (
	"grange/internal/console/shell"
	"grange/internal/store/access"
)

// hasAccount is what it takes to ask for the pages. What may be done to a site is for its bucket's policy to decide.
const hasAccount = access.ListAllMyBuckets

var routes = shell.OwnData([]*route{
	shell.Page("/sites", hasAccount, showSites),
	shell.Form("/sites", "", access.CreateBucket, createSite),
	shell.Page("/sites/{bucket}", hasAccount, ofSite(access.GetBucketWebsite, showSite)),
	shell.Form("/sites/{bucket}", "deploy", hasAccount, ofSite(access.PutObject, deploySite)).Streaming(),
	shell.Form("/sites/{bucket}", "rollback", hasAccount, ofSite(access.PutObject, rollSiteBack)),
	shell.Form("/sites/{bucket}", "add-domain", hasAccount, ofSite(access.PutBucketWebsite, addDomain)),
	shell.Form("/sites/{bucket}", "remove-domain", hasAccount, ofSite(access.PutBucketWebsite, removeDomain)),
	shell.Form("/sites/{bucket}", "password", hasAccount, ofSite(access.PutBucketWebsite, setSitePassword)),
	shell.Form("/sites/{bucket}", "delete", hasAccount, ofSite(access.DeleteBucket, trashSite)),
	shell.Form("/sites/{bucket}", "undelete", hasAccount, ofSite(access.PutBucketWebsite, undeleteSite)),
	shell.Form("/sites/{bucket}", "freeze", access.AdminManageBuckets, ofSite(access.PutBucketWebsite, freezeSite)),
})
