services:
  shop:
    image: vault
    entrypoint: [bash, shop.sh]
    working_dir: /app
    volumes: [".:/app"]
    healthcheck:
      test: "test -s token && curl -fs -m 2 $VAULT_ADDR/v1/sys/health?standbyok=true"
