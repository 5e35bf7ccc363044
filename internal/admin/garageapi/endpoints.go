package garageapi

import (
	"net/http"

	"grange/internal/store/access"
)

type endpoint struct {
	pattern    string
	permission access.Action
	handle     handlerFunc
}

// endpoints lists all calls. Version 2 names the operation in the path; the older ones use the method and the query.
func (a *API) endpoints() []endpoint {
	all := []endpoint{
		{"GET /check", access.AdminReadHealth, a.checkDomain},
		{"GET /v1/health", access.AdminReadCluster, a.getHealthV1},
		{"GET /v2/GetClusterHealth", access.AdminReadCluster, a.getHealth},
		{"GET /v2/GetClusterStatus", access.AdminReadCluster, a.getStatus},

		{"GET /v2/ListKeys", access.AdminReadKeys, a.listKeys},
		{"GET /v2/GetKeyInfo", access.AdminReadKeys, a.getKey},
		{"POST /v2/CreateKey", access.AdminManageKeys, a.createKey},
		{"POST /v2/ImportKey", access.AdminManageKeys, a.importKey},
		{"POST /v2/UpdateKey", access.AdminManageKeys, a.updateKey},
		{"POST /v2/DeleteKey", access.AdminManageKeys, answering(nil, a.deleteKey)},

		{"GET /v2/ListBuckets", access.AdminReadBuckets, a.listBuckets},
		{"GET /v2/GetBucketInfo", access.AdminReadBuckets, a.getBucket},
		{"POST /v2/CreateBucket", access.AdminManageBuckets, a.createBucket},
		{"POST /v2/UpdateBucket", access.AdminManageBuckets, a.updateBucket},
		{"POST /v2/DeleteBucket", access.AdminManageBuckets, answering(nil, a.deleteBucket)},
		{"POST /v2/CleanupIncompleteUploads", access.AdminManageBuckets, a.cleanUpUploads},
		{"POST /v2/AllowBucketKey", access.AdminManageBuckets, a.changeRights(a.People.GrantBucket)},
		{"POST /v2/DenyBucketKey", access.AdminManageBuckets, a.changeRights(a.People.RevokeBucket)},
		{"POST /v2/AddBucketAlias", access.AdminManageBuckets, a.changeAlias(aliasInBody, a.addAlias)},
		{"POST /v2/RemoveBucketAlias", access.AdminManageBuckets, a.changeAlias(aliasInBody, a.removeAlias)},
	}
	for _, version := range []string{"/v0", "/v1"} {
		key, bucket := version+"/key", version+"/bucket"
		globalAlias, localAlias := bucket+"/alias/global", bucket+"/alias/local"
		all = append(all, []endpoint{
			{"GET " + key, access.AdminReadKeys, byQuery(a.listKeys, a.getKey, "id", "search")},
			{"POST " + key, access.AdminManageKeys, byQuery(a.createKey, a.updateKey, "id")},
			{"POST " + key + "/import", access.AdminManageKeys, a.importKey},
			{"DELETE " + key, access.AdminManageKeys, answering(noContent{}, a.deleteKey)},

			{"GET " + bucket, access.AdminReadBuckets, byQuery(a.listBuckets, a.getBucket, "id", "globalAlias")},
			{"POST " + bucket, access.AdminManageBuckets, a.createBucket},
			{"PUT " + bucket, access.AdminManageBuckets, a.updateBucket},
			{"DELETE " + bucket, access.AdminManageBuckets, answering(noContent{}, a.deleteBucket)},
			{"POST " + bucket + "/allow", access.AdminManageBuckets, a.changeRights(a.People.GrantBucket)},
			{"POST " + bucket + "/deny", access.AdminManageBuckets, a.changeRights(a.People.RevokeBucket)},
			{"PUT " + globalAlias, access.AdminManageBuckets, a.changeAlias(globalAliasInQuery, a.addAlias)},
			{"DELETE " + globalAlias, access.AdminManageBuckets, a.changeAlias(globalAliasInQuery, a.removeAlias)},
			{"PUT " + localAlias, access.AdminManageBuckets, a.changeAlias(localAliasInQuery, a.addAlias)},
			{"DELETE " + localAlias, access.AdminManageBuckets, a.changeAlias(localAliasInQuery, a.removeAlias)},
		}...)
	}
	return all
}

// byQuery chooses the handler with if the query has one of the parameters.
func byQuery(without, with handlerFunc, parameters ...string) handlerFunc {
	return func(r *http.Request) (any, error) {
		for _, name := range parameters {
			if r.URL.Query().Has(name) {
				return with(r)
			}
		}
		return without(r)
	}
}

// answering gives an operation without a result the answer that its version of the API has for success.
func answering(answer any, run func(*http.Request) error) handlerFunc {
	return func(r *http.Request) (any, error) { return answer, run(r) }
}
