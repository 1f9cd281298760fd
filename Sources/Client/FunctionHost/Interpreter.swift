import Foundation
import Glibc

/// A `python3` or `node` of the worker's `PATH`, with the files that it needs in a sandbox.
struct Interpreter: Sendable {
    /// The arguments with which each interpreter prints its own path.
    static let questions: [String: [String]] = [
        "python3": ["-I", "-c", "import sys; print(sys.executable)"], "node": ["-p", "process.execPath"],
    ]
    /// What belongs to an installation. Its folder may also be a project with other files.
    private static let parts: [String] = ["bin", "lib", "lib64", "libexec", "ssl", "pyvenv.cfg"]
    private static let maximumLinks: Int = 16

    let executable: String
    let paths: [String]

    /// Nil if there is none. `variables` are the worker's, and `homes` are folders that never count as an installation.
    init?(_ name: String, variables: [String: String], homes: [String]) {
        guard var found: String = Program.find(name, in: variables) else { return nil }
        // The shim of a version manager needs the worker's home, so the sandbox runs what it leads to.
        if CodeUser.resolve(found).map(CodeView.isOfSystem) != true {
            found = Self.ownPath(of: found, Self.questions[name] ?? [], variables) ?? found
        }
        guard let resolved: String = CodeUser.resolve(found) else { return nil }
        let settings: Data? = FileManager.default.contents(atPath: Self.prefix(of: found) + "/pyvenv.cfg")
        // Python finds a virtual environment by the path with which it is started.
        executable = settings == nil ? resolved : found
        var programs: [String] = [resolved]
        if let settings { programs += Self.links(from: found) + Self.base(in: settings).map { "\($0)/\(name)" } }
        paths = programs.flatMap { program in
            let prefix: String = Self.prefix(of: program)
            let isEnvironment: Bool = settings != nil && program == found
            let isInstallation: Bool =
                program.hasPrefix(prefix + "/bin/") && !prefix.isEmpty && !homes.contains(prefix)
            return isEnvironment || isInstallation ? Self.parts.map { "\(prefix)/\($0)" } : [program]
        }
    }

    /// The folder above that of a program; empty for the root.
    private static func prefix(of program: String) -> String {
        program.split(separator: "/").dropLast(2).map { "/\($0)" }.joined()
    }

    /// A path, and each one to which its links lead.
    private static func links(from path: String) -> [String] {
        var chain: [String] = [path]
        while chain.count < maximumLinks, let last: String = chain.last,
            let target: String = try? FileManager.default.destinationOfSymbolicLink(atPath: last)
        {
            let folder: URL = URL(fileURLWithPath: last).deletingLastPathComponent()
            chain.append(target.hasPrefix("/") ? target : folder.appendingPathComponent(target).standardized.path)
        }
        return chain
    }

    /// The folder of the interpreter from which a virtual environment was made.
    private static func base(in settings: Data) -> [String] {
        let key: String = "home = "
        return String(decoding: settings, as: UTF8.self).split(separator: "\n").filter { $0.hasPrefix(key + "/") }
            .map { String($0.dropFirst(key.count)) }
    }

    /// Nil if the program fails. The runtime then reports that with the first event.
    private static func ownPath(of program: String, _ arguments: [String], _ variables: [String: String]) -> String? {
        var ends: [Int32] = [-1, -1]
        guard pipe(&ends) == 0 else { return nil }
        for file in ends { _ = fcntl(file, F_SETFD, FD_CLOEXEC) }
        let input: FileHandle = FileHandle(fileDescriptor: ends[0], closeOnDealloc: true)
        let child: pid_t? = try? Program.spawn([program] + arguments, variables) { files in
            posix_spawn_file_actions_adddup2(&files, ends[1], 1)
            posix_spawn_file_actions_addopen(&files, 0, "/dev/null", O_RDONLY, 0)
            posix_spawn_file_actions_addopen(&files, 2, "/dev/null", O_WRONLY, 0)
        }
        close(ends[1])
        guard let child else { return nil }
        let output: String = String(decoding: input.readDataToEndOfFile(), as: UTF8.self)
        guard Program.status(of: child) == 0, let path = output.split(separator: "\n").last, path.hasPrefix("/") else {
            return nil
        }
        return String(path)
    }
}
