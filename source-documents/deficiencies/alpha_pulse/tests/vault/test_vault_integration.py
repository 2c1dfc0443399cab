import pytest
from alpha_pulse.vault.client import VaultClient


@pytest.mark.integration
class TestVaultIntegration:
    """Integration tests with real Vault cluster."""

    @pytest.fixture
    def vault_client(self):
        """Create Vault client connected to test cluster."""
        return VaultClient(
            url="http://localhost:8200",
            token=os.getenv("VAULT_DEV_ROOT_TOKEN_ID"),
        )

    def test_write_read_delete_secret(self, vault_client):
        """Test full secret lifecycle."""
        path = "tenants/test-tenant/exchanges/binance"
        data = {"api_key": "test-key", "secret": "test-secret"}

        # Write
        vault_client.write_secret(path, data)

        # Read
        read_data = vault_client.read_secret(path)
        assert read_data == data

        # Delete
        vault_client.delete_secret(path)

        # Verify deleted
        assert vault_client.read_secret(path) is None

    def test_health_check(self, vault_client):
        """Test Vault health check."""
        health = vault_client.health_check()
        assert health["initialized"] is True
        assert health["sealed"] is False
