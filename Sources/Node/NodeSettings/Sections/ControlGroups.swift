import Foundation

/// The cgroups whose limits apply to this process.
package enum ControlGroups {
    /// The directories of its cgroup and of all ancestors, in version 2 and in the hierarchy of version 1 with this controller.
    ///
    /// In a container, the container's own cgroup is the root directory, and the deeper ones may not exist.
    package static func directories(of controller: String, read: (String) -> String?) -> [String] {
        (read("/proc/self/cgroup")?.split(separator: "\n") ?? []).flatMap { line -> [String] in
            let fields = line.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
            guard fields.count == 3, fields[1].isEmpty || fields[1].split(separator: ",").contains(controller[...])
            else { return [] }
            let root = fields[1].isEmpty ? "/sys/fs/cgroup" : "/sys/fs/cgroup/\(controller)"
            let names = fields[2].split(separator: "/")
            return (0...names.count).map { depth in root + names.prefix(depth).map { "/\($0)" }.joined() }
        }
    }

    /// The least of the machine's memory and the limits of the cgroups. Above `memory.high`, the kernel stalls the process.
    package static func memoryBytes(
        machine: Int = sysconf(CInt(_SC_PHYS_PAGES)) * sysconf(CInt(_SC_PAGESIZE)),
        read: (String) -> String? = { try? String(contentsOfFile: $0, encoding: .utf8) }
    ) -> Int {
        let files = directories(of: "memory", read: read).flatMap { directory in
            ["max", "high", "limit_in_bytes"].map { "\(directory)/memory.\($0)" }
        }
        return files.compactMap { read($0).flatMap { Int($0.filter { !$0.isWhitespace }) } }.reduce(machine, min)
    }
}
