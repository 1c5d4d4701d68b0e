-- The table that VerneMQ's PostgreSQL authentication uses. An existing one needs no change.
CREATE EXTENSION IF NOT EXISTS pgcrypto;  -- for INSERT statements, and for hashes other than bcrypt

CREATE TABLE IF NOT EXISTS vmq_auth_acl (
    mountpoint    text NOT NULL DEFAULT '',  -- the tenant; '': global
    client_id     text NOT NULL,  -- '*': any
    username      text NOT NULL,
    password      text,           -- a hash from crypt(), preferably bcrypt
    publish_acl   json,           -- [{"pattern": "devices/%c/#"}]
    subscribe_acl json,
    PRIMARY KEY (mountpoint, client_id, username)
);
