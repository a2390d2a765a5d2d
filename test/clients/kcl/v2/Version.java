import software.amazon.kinesis.leases.LeaseManagementConfig;

/** KCL 2 needs no settings beyond those in ../scheduler. */
final class Version {
  static void configure(LeaseManagementConfig leases) {}
}
