import software.amazon.kinesis.leases.LeaseManagementConfig;

/** The settings that only KCL 3 has. */
final class Version {
  static void configure(LeaseManagementConfig leases) {
    // Otherwise the Scheduler calls the EC2 metadata address, even with AWS_EC2_METADATA_DISABLED set.
    leases.workerUtilizationAwareAssignmentConfig().disableWorkerMetrics(true);

    leases.workerUtilizationAwareAssignmentConfig().workerMetricsReporterFreqInMillis(3000);
    leases.leaseAssignmentIntervalMillis(2000L)
        .dynamoDbLockBasedLeaderLeaseDurationInMillis(15_000).dynamoDbLockBasedLeaderHeartbeatPeriodInMillis(3000);
  }
}
