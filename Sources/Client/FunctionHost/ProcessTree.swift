import Foundation
import Glibc

/// What `/proc` tells about a process and its descendants.
enum ProcessTree {
    static var isAvailable: Bool { access("/proc/thread-self/children", R_OK) == 0 }

    /// The process and its descendants, parents first. One may be missing if its sibling exits meanwhile.
    static func members(of root: pid_t) -> [pid_t] {
        var (members, index) = ([root], 0)
        while index < members.count {
            let tasks = "/proc/\(members[index])/task"
            for task in entries(of: tasks) {
                guard let file = fopen("\(tasks)/\(task)/children", "re") else { continue }
                defer { fclose(file) }
                var (line, capacity): (UnsafeMutablePointer<CChar>?, Int) = (nil, 0)
                defer { free(line) }
                guard getline(&line, &capacity, file) > 0, let text = line else { continue }
                members += String(cString: text).split(separator: " ").compactMap { pid_t($0) }
            }
            index += 1
        }
        return members
    }

    /// The processes of a group. They include those whose parent has ended, which are nobody's descendants.
    static func members(ofGroup group: pid_t) -> [pid_t] {
        entries(of: "/proc").compactMap { pid_t($0) }.filter { getpgid($0) == group }
    }

    /// Whether the kernel hides the open files of a process: one of another user, or one that is not dumpable.
    static func hidesFiles(_ process: pid_t) -> Bool {
        var byte: CChar = 0
        return readlink("/proc/\(process)/cwd", &byte, 1) < 0 && errno == EACCES
    }

    static func user(of process: pid_t) -> uid_t? {
        var status = stat()
        return stat("/proc/\(process)", &status) == 0 ? status.st_uid : nil
    }

    /// The peak of the resident memory; nil for a process that has ended.
    static func peakKilobytes(of process: pid_t) -> Int? {
        guard let file = fopen("/proc/\(process)/status", "re") else { return nil }
        defer { fclose(file) }
        var line: [CChar] = [CChar](repeating: 0, count: 256)
        while fgets(&line, 256, file) != nil {
            if strncmp(line, "VmHWM:", 6) == 0 { return strtol(Array(line.dropFirst(6)), nil, 10) }
        }
        return nil
    }

    static func process(_ process: pid_t, holdsSocket inode: UInt) -> Bool {
        entries(of: "/proc/\(process)/fd").contains { file in
            (try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/\(process)/fd/\(file)"))
                == "socket:[\(inode)]"
        }
    }

    private static func entries(of folder: String) -> [String] {
        (try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []
    }
}
