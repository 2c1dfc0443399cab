-- only: database
-- Marks the database users that Vault has issued as orphaned, and lets them expire in one day.
SELECT format('ALTER ROLE %I VALID UNTIL %L', rolname, now() + '1 day'),
       format('COMMENT ON ROLE %I IS %L', rolname, 'orphaned by Vault')
FROM pg_roles WHERE rolname LIKE 'v-%' \gexec

SELECT count(*) AS orphaned FROM pg_roles WHERE shobj_description(oid, 'pg_authid') = 'orphaned by Vault';
