import Foundation
import TestSupport
import Testing

extension Trait where Self == ConditionTrait {
    /// For tests that are too expensive for the default run.
    static var long: Self { .enabled(if: TestScale.isLong, "runs with deploy/test --long") }

    static var needsMounts: Self {
        .enabled(
            if: try succeeds("unshare --mount mount -t tmpfs probe /tmp"),
            "needs the privilege to mount filesystems"
        )
    }

    static var needsNetworkNamespaces: Self {
        .enabled(
            if: try succeeds("unshare --net ip link add probe type bridge"),
            "needs the ip command and the privilege to create network namespaces"
        )
    }

    static var needsOldBoto3: Self {
        .enabled(if: OldClient.found != nil, "needs the boto3 of Debian 12")
    }

    private static func succeeds(_ command: String) throws -> Bool {
        try Subprocess.run(["sh", "-c", command]).status == 0
    }
}
