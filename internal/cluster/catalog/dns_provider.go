package catalog

// DNSProviderSettings begins the names of settings with the credentials and the ledger of a zone at a DNS provider.
const DNSProviderSettings = "secret/dns-provider/"
