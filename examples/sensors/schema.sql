-- A script in Redshift's SQL. docs/services/query/warehouse.md says how it runs on PostgreSQL.
DROP SCHEMA IF EXISTS sensor CASCADE;
CREATE SCHEMA sensor;
SET search_path = sensor;

-- The delivery stream loads guid, ts and temp.
CREATE TABLE message (
    id   bigint IDENTITY(1, 1),
    guid varchar(36) NOT NULL ENCODE zstd,
    ts   numeric(13, 3) NOT NULL, -- seconds since 1970
    temp numeric(5, 2) NOT NULL   -- degrees Celsius
) DISTKEY (guid) SORTKEY (ts);

-- Four dimensions.
CREATE TABLE manufacturer (id integer PRIMARY KEY, name text NOT NULL);
CREATE TABLE sensor (id integer PRIMARY KEY, guid varchar(36) NOT NULL UNIQUE, model text NOT NULL);
CREATE TABLE location (id integer PRIMARY KEY, name text NOT NULL, latitude numeric(6, 4) NOT NULL, longitude numeric(7, 4) NOT NULL);
CREATE TABLE history (id integer PRIMARY KEY, day date NOT NULL, action text NOT NULL);

-- The fact table has a row for each time that a sensor was serviced.
CREATE TABLE service (
    sensor_id       integer NOT NULL REFERENCES sensor,
    manufacturer_id integer NOT NULL REFERENCES manufacturer,
    location_id     integer NOT NULL REFERENCES location,
    history_id      integer NOT NULL REFERENCES history
) DISTSTYLE ALL;

CREATE VIEW readings AS
SELECT DATEADD(millisecond, (message.ts * 1000)::bigint, '1970-01-01') AS recorded,
       message.temp, guid, sensor.model, manufacturer.name AS manufacturer,
       location.name AS location, location.latitude, location.longitude, history.day AS installed
FROM message
JOIN sensor USING (guid)
JOIN service ON service.sensor_id = sensor.id
JOIN history ON history.id = service.history_id AND history.action = 'installed'
JOIN location ON location.id = service.location_id
JOIN manufacturer ON manufacturer.id = service.manufacturer_id;

CREATE VIEW message_counts AS
SELECT guid, location, count(*) AS messages
FROM readings
GROUP BY guid, location;

CREATE VIEW average_temperatures AS
SELECT guid, location, latitude, longitude, trunc(avg(temp), 2) AS temp
FROM readings
GROUP BY guid, location, latitude, longitude;

CREATE VIEW recent_temperatures AS
SELECT guid, location, latitude, longitude, trunc(avg(temp), 2) AS temp
FROM readings
WHERE DATEDIFF(minute, recorded, GETDATE()) < 30
GROUP BY guid, location, latitude, longitude;

-- Invented sample data.
INSERT INTO manufacturer VALUES (1, 'Example Instruments'), (2, 'Sample Devices');
COPY location FROM 's3://sensor-locations/' IAM_ROLE default CSV IGNOREHEADER 1;
INSERT INTO sensor SELECT id, 'sensor-' || id, 'T' || 100 * (1 + id % 2) FROM location;
INSERT INTO history VALUES (1, '2025-04-07', 'installed'), (2, '2025-10-13', 'calibrated');
INSERT INTO service SELECT sensor.id, 1 + sensor.id % 2, sensor.id, history.id FROM sensor, history;
