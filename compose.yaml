# Runs one Holdfast server. docs/container.md describes the image.
#
#   HOLDFAST_PASSWORD=a-long-random-password docker compose up -d
services:
  holdfast:
    build: .
    image: holdfast
    command: ["--metrics-port", "9121"]
    environment:
      # Without a password, the server accepts no connections from outside its container.
      - HOLDFAST_PASSWORD
    ports:
      - "127.0.0.1:6379:6379"
      - "127.0.0.1:9121:9121"
    volumes:
      - data:/data
    # The server derives maxmemory from this limit, except with `eviction-action drop`.
    mem_limit: 1g
    # The final snapshot can take longer than the default of 10 seconds.
    stop_grace_period: 10m
    restart: unless-stopped
    read_only: true
    cap_drop: [ALL]

volumes:
  data:
