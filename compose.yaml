# Three hosts with the code ec:2+1 and a gateway for S3 and the HTTP API, on one machine: docs/operate/containers.md.
#   docker compose up -d
name: areg

x-areg: &areg
  image: localhost/areg
  pull_policy: never

x-host: &host
  <<: *areg
  command: [aregd, -c, /var/lib/areg/settings/aregd.conf]
  depends_on:
    keys: {condition: service_completed_successfully}
  restart: unless-stopped
  stop_grace_period: 30s

services:
  # Makes the keys at the first start, and gives each service only its own folder. It runs as root, because new volumes
  # belong to root.
  keys:
    <<: *areg
    build:
      context: .
      dockerfile: Containerfile
      args: [BASE]
    user: "0:0"
    network_mode: none
    healthcheck: {disable: true}
    volumes: ["admin:/volumes/admin", "s1:/volumes/s1", "s2:/volumes/s2", "s3:/volumes/s3", "gateway:/volumes/gateway"]
    command:
      - bash
      - -euc
      - |
        cd /volumes
        if [[ ! -e admin/setup ]]; then
            if compgen -G '*/settings' >/dev/null; then
                echo "The volume admin is empty, but other volumes belong to a cluster, so no new keys were made." >&2
                echo "Restore it, or start without it: docker compose up -d --no-deps s1 s2 s3 gateway" >&2
                exit 1
            fi
            areg-reconfig init -q -o admin/setup --transactional --s3 --api --code ec:2+1 s1@s1 s2@s2 s3@s3
        fi
        # Volumes of release 0.3.0 lack the files for the API.
        if [[ ! -e admin/setup/gateway/gateway.conf ]]; then
            cd admin/setup/gateway
            areg-reconfig keygen -q --values users.secret
            cp -p s3-client.secret gateway.secret
            sed 's/s3-client/gateway/; /^pool/d' s3-client.conf >draft && sync -f . && mv draft gateway.conf
            cd /volumes
        fi
        if [[ -e gateway/settings && ! -e gateway/settings/gateway.conf ]]; then
            install -o areg -m 600 admin/setup/gateway/{users.secret,gateway.secret,gateway.conf} gateway/settings
        fi
        for name in s1 s2 s3 gateway; do
            [[ ! -e $$name/settings ]] || continue
            cp -rT --preserve=mode admin/setup/$$name $$name/draft
            chown -R areg: $$name
            sync -f $$name
            mv $$name/draft $$name/settings
        done
        chown -R areg: admin

  s1:
    <<: *host
    volumes: ["s1:/var/lib/areg"]
  s2:
    <<: *host
    volumes: ["s2:/var/lib/areg"]
  s3:
    <<: *host
    volumes: ["s3:/var/lib/areg"]

  # Creates the gateway's pools; exit code 5 means that one exists. It also runs your commands:
  #   docker compose run --rm admin areg-reconfig status
  admin:
    <<: *areg
    command:
      - sh
      - -ec
      - |
        # In release 0.3.0, this key was limited to the pool s3.
        old=setup/gateway/s3-client.secret
        test ! -e $$old || areg-reconfig allow add -q gateway $$old --role write --all
        areg-reconfig pool create s3 --objects --code ec:2+1 || test $$? = 5
        areg-reconfig pool create users --transactional --shards 1 --code repl:3 || test $$? = 5
    environment:
      AREG_SEEDS: /var/lib/areg/setup/admin/client.conf
    depends_on: [s1, s2, s3]
    # As the first process, a command would ignore Ctrl-C.
    init: true
    healthcheck: {disable: true}
    volumes: ["admin:/var/lib/areg"]

  # It also manages the users:
  #   docker compose exec gateway areg-gateway user add root --admin
  gateway:
    <<: *areg
    command: [areg-gateway, serve, --s3, "0.0.0.0:7680", --pool, s3]
    environment:
      AREG_SEEDS: /var/lib/areg/settings/gateway.conf
      AREG_GATEWAY_USERS_KEY: /var/lib/areg/settings/users.secret
      AREG_GATEWAY_USERS: /var/lib/areg/settings/s3-users.conf
      AREG_GATEWAY_PLAIN_HTTP: "true"
    depends_on:
      admin: {condition: service_completed_successfully}
    # Without TLS, so only for this machine.
    ports: ["127.0.0.1:7680:7680", "127.0.0.1:7690:7690"]
    restart: unless-stopped
    stop_grace_period: 30s
    volumes: ["gateway:/var/lib/areg"]

volumes:
  admin:
  s1:
  s2:
  s3:
  gateway:
