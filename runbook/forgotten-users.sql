-- only: database
-- Lists the users that have a name of Vault's default template. It changes nothing.
\echo Server :HOST port :PORT
SELECT rolname AS name,
       rolvaliduntil AS valid_until,
       (SELECT count(*) FROM pg_stat_activity WHERE usesysid = pg_roles.oid) AS connections,
       (SELECT count(*) FROM pg_shdepend WHERE refobjid = pg_roles.oid AND deptype = 'o') AS owned_objects
FROM pg_roles WHERE rolname LIKE 'v-%' ORDER BY 1;
