-- Each line is a change record. The SerDe matches keys such as NewImage and N in any letter case.
CREATE EXTERNAL TABLE changes (
    eventname string,
    dynamodb struct<newimage: struct<sensor: struct<n: string>, rate: struct<n: string>, `time`: struct<s: string>>>
)
ROW FORMAT SERDE 'org.openx.data.jsonserde.JsonSerDe'
LOCATION 's3://heart-rates/';
