#!/bin/bash
# A deployment that gives each instance its own secret ID.
vault write -f -field=secret_id auth/approle/role/example/secret-id > secret-id
