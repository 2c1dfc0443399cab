"""Vault client for credential management."""

import os
from typing import Optional, Dict, Any
import hvac
from loguru import logger


class VaultClient:
    """HashiCorp Vault client wrapper."""

    def __init__(
        self,
        url: str = None,
        token: str = None,
        verify: bool = True,
        namespace: Optional[str] = None,
    ):
        """Initialize Vault client.

        Args:
            url: Vault server URL (default: VAULT_ADDR env var)
            token: Vault token (default: VAULT_TOKEN env var)
            verify: Verify TLS certificates (default: True)
            namespace: Vault namespace (Enterprise only)
        """
        self.url = url or os.getenv("VAULT_ADDR", "http://localhost:8200")
        self.token = token or os.getenv("VAULT_TOKEN")
        self.namespace = namespace

        if not self.token:
            raise ValueError("Vault token required (set VAULT_TOKEN env var)")

        self.client = hvac.Client(
            url=self.url,
            token=self.token,
            verify=verify,
            namespace=self.namespace,
        )

        if not self.client.is_authenticated():
            raise ValueError("Vault authentication failed (invalid token)")

        logger.info(f"Vault client initialized: {self.url}")

    def read_secret(self, path: str) -> Optional[Dict[str, Any]]:
        """Read secret from Vault KV v2 engine.

        Args:
            path: Secret path (e.g., 'tenants/tenant-id/exchanges/binance')

        Returns:
            Secret data dict or None if not found
        """
        try:
            response = self.client.secrets.kv.v2.read_secret_version(
                path=path,
                mount_point="secret",
            )
            return response["data"]["data"]
        except hvac.exceptions.InvalidPath:
            logger.warning(f"Secret not found: {path}")
            return None
        except Exception as e:
            logger.error(f"Error reading secret {path}: {e}")
            raise

    def write_secret(self, path: str, data: Dict[str, Any]) -> None:
        """Write secret to Vault KV v2 engine.

        Args:
            path: Secret path (e.g., 'tenants/tenant-id/exchanges/binance')
            data: Secret data dict
        """
        try:
            self.client.secrets.kv.v2.create_or_update_secret(
                path=path,
                secret=data,
                mount_point="secret",
            )
            logger.info(f"Secret written: {path}")
        except Exception as e:
            logger.error(f"Error writing secret {path}: {e}")
            raise

    def delete_secret(self, path: str) -> None:
        """Delete secret from Vault KV v2 engine.

        Args:
            path: Secret path
        """
        try:
            self.client.secrets.kv.v2.delete_metadata_and_all_versions(
                path=path,
                mount_point="secret",
            )
            logger.info(f"Secret deleted: {path}")
        except Exception as e:
            logger.error(f"Error deleting secret {path}: {e}")
            raise

    def health_check(self) -> Dict[str, Any]:
        """Check Vault server health.

        Returns:
            Health status dict with keys: initialized, sealed, standby
        """
        try:
            health = self.client.sys.read_health_status(method="GET")
            return {
                "initialized": health.get("initialized", False),
                "sealed": health.get("sealed", True),
                "standby": health.get("standby", False),
                "replication_performance_mode": health.get("replication_performance_mode"),
                "replication_dr_mode": health.get("replication_dr_mode"),
            }
        except Exception as e:
            logger.error(f"Vault health check failed: {e}")
            return {"initialized": False, "sealed": True, "standby": False}
