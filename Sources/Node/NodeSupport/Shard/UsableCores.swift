import Foundation
import NodeSettings

/// The number of cores that this process can keep busy.
///
/// SwiftNIO's `System.coreCount` ignores the CPU affinity, and the quota of a nested cgroup such as that of a systemd unit.
package enum UsableCores {
    /// The least of the online cores, the CPU affinity, and the quotas of the cgroup and its ancestors, rounded up.
    package static func count(
        online: Int = sysconf(CInt(_SC_NPROCESSORS_ONLN)),
        read: (String) -> String? = { try? String(contentsOfFile: $0, encoding: .utf8) }
    ) -> Int {
        var limits: [Int?] = [online, read("/proc/self/status").flatMap(affinity)]
        for directory in ControlGroups.directories(of: "cpu", read: read) {
            let parts = ["max", "cfs_quota_us", "cfs_period_us"].compactMap { read("\(directory)/cpu.\($0)") }
            limits.append(quota(parts.joined(separator: " ")))
        }
        return limits.compactMap { $0 }.filter { $0 > 0 }.min() ?? 1
    }

    private static func affinity(in status: String) -> Int? {
        let name = "Cpus_allowed:"
        let mask = status.split(separator: "\n").first { $0.hasPrefix(name) }?.dropFirst(name.count)
        return mask?.reduce(0) { $0 + ($1.hexDigitValue?.nonzeroBitCount ?? 0) }
    }

    /// Reads `QUOTA PERIOD`; nil for no limit, which is `max` or -1.
    private static func quota(_ text: String) -> Int? {
        let numbers = text.split(whereSeparator: \.isWhitespace).compactMap { Int($0) }
        guard numbers.count == 2, numbers.allSatisfy({ $0 > 0 }) else { return nil }
        return (numbers[0] - 1) / numbers[1] + 1
    }
}
