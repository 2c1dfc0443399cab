import pytest
from unittest.mock import Mock, patch
from alpha_pulse.vault.client import VaultClient


class TestVaultClient:
    """Unit tests for VaultClient."""

    @patch("alpha_pulse.vault.client.hvac.Client")
    def test_init_success(self, mock_hvac):
        """Test successful client initialization."""
        mock_client = Mock()
        mock_client.is_authenticated.return_value = True
        mock_hvac.return_value = mock_client

        client = VaultClient(url="http://localhost:8200", token="test-token")
        assert client.url == "http://localhost:8200"
        assert client.token == "test-token"
        mock_hvac.assert_called_once()

    @patch("alpha_pulse.vault.client.hvac.Client")
    def test_init_no_token(self, mock_hvac):
        """Test client initialization fails without token."""
        with pytest.raises(ValueError, match="Vault token required"):
            VaultClient(url="http://localhost:8200", token=None)

    @patch("alpha_pulse.vault.client.hvac.Client")
    def test_read_secret_success(self, mock_hvac):
        """Test successful secret read."""
        mock_client = Mock()
        mock_client.is_authenticated.return_value = True
        mock_client.secrets.kv.v2.read_secret_version.return_value = {
            "data": {"data": {"api_key": "abc123", "secret": "xyz789"}}
        }
        mock_hvac.return_value = mock_client

        client = VaultClient(url="http://localhost:8200", token="test-token")
        data = client.read_secret("tenants/tenant-1/exchanges/binance")

        assert data == {"api_key": "abc123", "secret": "xyz789"}

    # ... more tests
