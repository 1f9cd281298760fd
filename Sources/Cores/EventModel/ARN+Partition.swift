import SansIO

/// The partitions of AWS: groups of regions with accounts and names of their own (spec: control §3.1).
extension ARN {
    /// How the regions of a partition begin. All other regions are in the partition `aws`.
    private static let partitions: [(start: StaticString, name: String)] = [
        (start: "cn-", name: "aws-cn"), (start: "us-gov-", name: "aws-us-gov"), (start: "eusc-", name: "aws-eusc"),
        (start: "us-iso-", name: "aws-iso"), (start: "us-isob-", name: "aws-iso-b"),
        (start: "eu-isoe-", name: "aws-iso-e"), (start: "us-isof-", name: "aws-iso-f"),
    ]

    /// The partition of a region, which every ARN of the region names.
    public static func partition(of region: String) -> String {
        let partitions = partitions
        let bytes = region.utf8.span
        for index in partitions.indices where bytes.starts(with: partitions[index].start) {
            return partitions[index].name
        }
        return "aws"
    }

    /// Whether the partition is that of the region. `aws` counts in every region, because the store may have ARNs of versions
    /// that knew no other partition.
    public var hasPartitionOfRegion: Bool { partition == "aws" || partition == Self.partition(of: region) }
}
