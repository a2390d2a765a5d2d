CREATE OR REPLACE STREAM "DESTINATION_SQL_STREAM" (
    "time"          VARCHAR(19),
    "requests"      INTEGER,
    "new_users"     INTEGER,
    "new_orders"    INTEGER,
    "churned_users" INTEGER
);

CREATE OR REPLACE PUMP "STREAM_PUMP" AS
INSERT INTO "DESTINATION_SQL_STREAM"
SELECT STREAM
    TIMESTAMP_TO_CHAR('yyyy-MM-dd HH:mm:ss', t."COL_timestamp"),
    t.r."COL_1", t.r."COL_2", t.r."COL_3", t.r."COL_4"
FROM (
    -- The parser returns one value with four fields, which the outer query selects.
    SELECT STREAM
        "COL_timestamp",
        VARIABLE_COLUMN_LOG_PARSE(
            "requests_newUsers_newOrders_churnUsers",
            'COL_1 TYPE INTEGER, COL_2 TYPE INTEGER, COL_3 TYPE INTEGER, COL_4 TYPE INTEGER',
            ','
        ) AS r
    FROM "SOURCE_SQL_STREAM_001"
) AS t;
