- hosts: vault-1
  gather_facts: false
  module_defaults:
    ansible.builtin.uri: { ca_path: /etc/vault.d/tls/ca.pem }
  tasks:
    - name: Fetch and decrypt the backup
      delegate_to: localhost
      ansible.builtin.shell: aws s3 cp {{ backup }} - | gpg --batch -d --passphrase-file /etc/backup-passphrase > /tmp/plain.snap
    - name: Create an empty cluster
      ansible.builtin.command: vault operator init -format=json
      register: init
    - &wait
      name: Wait until the node leads
      ansible.builtin.uri: { url: "https://vault-1:8200/v1/sys/health" }
      retries: 30
      delay: 1
    - name: Restore
      ansible.builtin.uri:
        url: https://vault-1:8200/v1/sys/storage/raft/snapshot-force
        method: POST
        src: /tmp/plain.snap
        headers: { X-Vault-Token: "{{ (init.stdout | from_json).root_token }}" }
        status_code: 204
    - ansible.builtin.pause: { seconds: 6 }
    - name: Restart the node
      become: true
      ansible.builtin.systemd_service: { name: vault, state: restarted }
    - *wait

- hosts: vault-2,vault-3
  gather_facts: false
  tasks:
    - ansible.builtin.command: vault operator raft join https://vault-1:8200
