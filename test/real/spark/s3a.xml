<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>io.runnel</groupId>
  <artifactId>real-spark-s3a</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <description>The s3a file system, in the Hadoop version of the PySpark in requirements.txt.</description>
  <dependencies>
    <dependency>
      <groupId>org.apache.hadoop</groupId>
      <artifactId>hadoop-aws</artifactId>
      <version>3.5.0</version>
    </dependency>
  </dependencies>
</project>
