<?xml version="1.0" encoding="UTF-8"?>
<!-- Each folder pins one version of the Kinesis Client Library. ../install.sh copies its jars and compiles its worker. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>io.runnel.clients</groupId>
  <artifactId>kcl</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
</project>
