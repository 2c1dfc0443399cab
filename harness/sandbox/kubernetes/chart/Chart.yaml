apiVersion: v2
name: drill
version: 1.0.0
description: The servers of Vault or OpenBao, in the shape that their official charts give them.
