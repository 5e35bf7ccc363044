package admin

import (
	"grange/internal/apps/postgres"
	"grange/internal/identity/audit"
	"grange/internal/ops/health"
	"grange/internal/store/access"
)

// PostgresCluster is a PostgreSQL cluster with its state and findings.
type PostgresCluster = health.PostgresCluster

// PostgresClusterList is all PostgreSQL clusters.
type PostgresClusterList struct {
	Clusters []PostgresCluster `json:"clusters"`
}

// PostgresChange changes a PostgreSQL cluster.
type PostgresChange struct {
	RetentionDays int `json:"retention_days"`
}

// PostgresJoin describes the machine that becomes a member.
type PostgresJoin = postgres.JoinOptions

// PostgreSQL clusters.
var (
	OpPostgresClusters = declare[NoBody, PostgresClusterList](appsSection, Endpoint{
		Name: "PostgresClusters", Method: "GET", Path: "/v1/postgres",
		Summary:    "List the PostgreSQL clusters with their members and backups. It also answers without a majority.",
		Permission: access.AdminReadSettings,
	})
	OpCreatePostgres = declare[postgres.CreateOptions, PostgresCluster](appsSection, Endpoint{
		Name: "CreatePostgres", Method: "POST", Path: "/v1/postgres",
		Summary:    "Create a PostgreSQL cluster without members, empty or to be restored from another one's backups.",
		Permission: access.AdminManageKeys, Audit: audit.PostgresConfigured,
	})
	OpPostgresCluster = declare[NoBody, PostgresCluster](appsSection, Endpoint{
		Name: "PostgresCluster", Method: "GET", Path: "/v1/postgres/{cluster}",
		Summary:    "Get a PostgreSQL cluster.",
		Permission: access.AdminReadSettings,
	})
	OpChangePostgres = declare[PostgresChange, PostgresCluster](appsSection, Endpoint{
		Name: "ChangePostgres", Method: "PATCH", Path: "/v1/postgres/{cluster}",
		Summary:    "Change how long a PostgreSQL cluster's backups are kept. Each site must then be configured again.",
		Permission: access.AdminManageSettings, Audit: audit.PostgresConfigured,
	})
	OpRemovePostgres = declare[NoBody, NoBody](appsSection, Endpoint{
		Name: "RemovePostgres", Method: "DELETE", Path: "/v1/postgres/{cluster}", Query: []string{"confirm", "backups"},
		Summary:    "Remove a stopped PostgreSQL cluster. confirm must repeat its name. Backups stay unless backups=delete.",
		Permission: access.AdminManageKeys, Audit: audit.PostgresRemoved, NoTimeout: true,
	})
	OpJoinPostgres = declare[PostgresJoin, postgres.SiteSettings](appsSection, Endpoint{
		Name: "JoinPostgres", Method: "POST", Path: "/v1/postgres/{cluster}/members",
		Summary:    "Make this node's machine a member of a PostgreSQL cluster, and get its settings and secrets.",
		Permission: access.AdminReadSecrets, Audit: audit.PostgresConfigured,
	})
	OpRemovePostgresMember = declare[NoBody, NoBody](appsSection, Endpoint{
		Name: "RemovePostgresMember", Method: "DELETE", Path: "/v1/postgres/{cluster}/members/{zone}",
		Summary:    "Remove the stopped member of a zone from a PostgreSQL cluster.",
		Permission: access.AdminManageSettings, Audit: audit.PostgresConfigured,
	})
)
