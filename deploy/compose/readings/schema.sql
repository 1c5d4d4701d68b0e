-- The container runs this with psql, once, when its volume is empty.
\set writer_password `cat /run/secrets/postgres-writer`
\set reader_password `cat /run/secrets/postgres-reader`
CREATE USER writer PASSWORD :'writer_password';
CREATE USER reader PASSWORD :'reader_password';

CREATE TABLE readings (time timestamptz NOT NULL, device text NOT NULL, celsius double precision NOT NULL);
CREATE INDEX ON readings (time);

GRANT CREATE ON SCHEMA public TO writer; -- for the table of offsets
GRANT INSERT ON readings TO writer;
GRANT SELECT ON readings TO reader;
