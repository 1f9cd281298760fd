import CProcess
import Foundation
import Glibc

/// Starts programs with bubblewrap. Each has its own processes, IPC and temporary folders. Deployed code sees only a ``CodeView``
/// of the host's files, and is in a ``NetworkNamespace``. A command has all other files, and the host's network.
struct Sandbox: Sendable {
    static let codeFolder: String = "/var/task"
    static let runtimeFolder: String = "/var/runtime"
    /// Is 1 by default since Ubuntu 24.04.
    private static let appArmorSetting: String = "/proc/sys/kernel/apparmor_restrict_unprivileged_userns"
    /// The folders to which every user may write.
    private static let diskFolders: [String] = ["/tmp", "/var/tmp"]
    private static let memoryFolders: [String] = ["/dev/shm", "/dev/mqueue", "/run/lock"]

    private let bubblewrap: String
    private let user: CodeUser
    /// What a command needs from the host's temporary folders, such as a virtual environment.
    private let kept: [String]
    /// Nil for a command.
    let view: CodeView?
    /// Nil for a command.
    let network: NetworkNamespace?

    /// Starts a sandbox once, because containers often forbid namespaces. The error says why there can be none.
    init(for job: FunctionJob, user: CodeUser, view: CodeView?) throws {
        guard let bubblewrap = Program.find("bwrap", in: job.environment) else {
            throw Program.Failure(description: "bubblewrap (bwrap) is not on the PATH")
        }
        guard ProcessTree.isAvailable, user.id == geteuid() || busbar_may_inspect_others() else {
            throw Program.Failure(
                description:
                    "the worker cannot inspect a sandbox without /proc/PID/task/TID/children and CAP_SYS_PTRACE"
            )
        }
        (self.bubblewrap, self.user, self.view) = (bubblewrap, user, view)
        kept = view == nil ? Self.neededPaths(of: job).filter { Self.isHidden($0) && user.reaches($0) } : []
        network = view == nil ? nil : try NetworkNamespace(bubblewrap: bubblewrap, user: user)
        let options: [String] = (view?.options(hiding: nil) ?? []) + ["--chdir", "/"]
        guard view == nil || network != nil,
            Program.status(of: try spawn(["/bin/sh", "-c", ":"], environment: [:], options: options, scratch: nil)) == 0
        else {
            let restriction: Data? = FileManager.default.contents(atPath: Self.appArmorSetting)
            let isRestricted: Bool = user.id != 0 && restriction?.first == UInt8(ascii: "1")
            throw Program.Failure(
                description: Self.refusal(of: CodeUser.resolve(bubblewrap) ?? bubblewrap, isRestricted: isRestricted)
            )
        }
    }

    /// Why the probe has failed. `isRestricted` tells that AppArmor keeps user namespaces from programs without a profile.
    static func refusal(of bubblewrap: String, isRestricted: Bool) -> String {
        let text: String = "bubblewrap cannot create a sandbox on this host"
        guard isRestricted else { return text }
        let profile: String = "abi <abi/4.0>, profile bwrap \(bubblewrap) flags=(unconfined) { userns, }"
        return text + ", where AppArmor restricts user namespaces. To allow them for bubblewrap, write `\(profile)` "
            + "into /etc/apparmor.d/bwrap, and run `apparmor_parser -r /etc/apparmor.d/bwrap` as root"
    }

    /// Starts a command, or deployed code if `code` is its folder. `scratch` becomes its `/tmp`.
    func spawn(
        _ command: [String],
        environment: [String: String],
        code: String?,
        scratch: String,
        workspace: String,
        output: [Int32]
    )
        throws -> pid_t
    {
        try Self.checkProgram(command[0], environment: environment, code: code)
        precondition((code == nil) == (view == nil), "deployed code has a view, and a command has none")
        var options: [String] = view?.options(hiding: workspace) ?? []
        if view == nil, !Self.isHidden(workspace) || kept.contains(where: { workspace.hasPrefix($0 + "/") }) {
            options += ["--tmpfs", workspace]
        }
        if let code {
            options += ["--ro-bind", code, Self.codeFolder]
            options += ["--ro-bind", workspace + Workspace.runtimeName, Self.runtimeFolder]
        }
        options += ["--chdir", code == nil ? FileManager.default.currentDirectoryPath : Self.codeFolder]
        return try spawn(command, environment: environment, options: options, scratch: scratch, output: output)
    }

    private func spawn(
        _ command: [String],
        environment: [String: String],
        options own: [String],
        scratch: String?,
        output: [Int32] = Program.ownOutput
    )
        throws -> pid_t
    {
        // No --new-session: bubblewrap has its own session already, and the sandbox's first process must stay in its group.
        var options = ["--unshare-pid", "--unshare-ipc", "--die-with-parent", "--cap-drop", "ALL"]
        if view == nil {
            // Root keeps its access to files, and loses the capability to undo the mounts.
            if user.id == 0 { options += ["--cap-add", "CAP_DAC_OVERRIDE"] }
            options += Self.mirror("") + Self.mirror("/var")
        }
        // The host's devices include its disks.
        options += (view == nil ? ["--dev-bind", "/dev", "/dev"] : ["--dev", "/dev"]) + ["--proc", "/proc"]
        for folder in Self.diskFolders { options += scratch.map { ["--bind", $0, folder] } ?? ["--tmpfs", folder] }
        for folder in view == nil ? Self.memoryFolders.compactMap(CodeUser.resolve) : ["/dev/shm"] {
            options += ["--tmpfs", folder]
        }
        for path in kept { options += ["--bind-try", path, path] }
        options += own + ["--remount-ro", "/"]
        // As arguments, every user could read the variables. As bubblewrap's own, LD_PRELOAD would run code outside the sandbox.
        for (name, value) in environment.sorted(by: { $0.key < $1.key }) { options += ["--setenv", name, value] }
        let bytes = options.flatMap { Array($0.utf8.prefix { $0 != 0 }) + [0] }
        let file = busbar_memory_file(bytes, bytes.count)
        try Workspace.require(file >= 0, "pass the options to bubblewrap")
        defer { close(file) }
        return try Program.spawn(
            [bubblewrap, "--args", "\(file)", "--"] + command,
            [:],
            in: "/",
            as: user,
            network: network,
            file: file,
            output: output
        )
    }

    private static func mirror(_ folder: String) -> [String] {
        let own = diskFolders + ["/dev", "/proc", "/var", codeFolder, runtimeFolder]
        let names = (try? FileManager.default.contentsOfDirectory(atPath: folder + "/")) ?? []
        return names.map { "\(folder)/\($0)" }.filter { !own.contains($0) }.flatMap { path in
            let target = try? FileManager.default.destinationOfSymbolicLink(atPath: path)
            return target.map { ["--symlink", $0, path] } ?? ["--bind-try", path, path]
        }
    }

    private static func isHidden(_ path: String) -> Bool {
        (diskFolders + memoryFolders).contains { path.hasPrefix($0 + "/") }
    }

    /// The files that a command and its variables name. A program in a folder `bin` needs the libraries beside that.
    private static func neededPaths(of job: FunctionJob) -> [String] {
        let variables = job.environment.filter { $0.key != "TMPDIR" }
        var words = variables.values.flatMap { $0.split(separator: ":").map(String.init) }.filter { $0.hasPrefix("/") }
        // It may be a link, or on a relative part of the PATH.
        words += job.command.prefix(1).compactMap { Program.find($0, in: job.environment) }
        words += job.command + [FileManager.default.currentDirectoryPath]
        let paths = words.flatMap { [URL(fileURLWithPath: $0).standardized.path, CodeUser.resolve($0) ?? ""] }
        let roots = paths.map { path in
            let prefix = "/" + path.split(separator: "/").prefix { $0 != "bin" }.joined(separator: "/")
            return isHidden(prefix) ? prefix : path
        }
        return Set(roots).filter { path in !roots.contains { isHidden($0) && path.hasPrefix($0 + "/") } }.sorted()
    }

    /// Bubblewrap reports a program that cannot start like one that has failed, so the usual causes are checked first.
    private static func checkProgram(_ name: String, environment: [String: String], code: String?) throws {
        let onHost = { (path: String) in
            code.flatMap { path.hasPrefix(codeFolder + "/") ? $0 + path.dropFirst(codeFolder.count) : nil } ?? path
        }
        guard let path = Program.find(onHost(name), in: environment) else {
            throw Program.Failure(description: "cannot start \(name): it is missing or not executable")
        }
        let head = (try? FileHandle(forReadingAtPath: path)?.read(upToCount: 256)) ?? Data()
        guard head.starts(with: "#!".utf8) else { return }
        let word = head.dropFirst(2).drop { $0 == 0x20 || $0 == 0x09 }.prefix { ![0x20, 0x09, 0x0A].contains($0) }
        let interpreter = String(decoding: word, as: UTF8.self)
        guard interpreter.hasPrefix("/"), access(onHost(interpreter), F_OK) != 0 else { return }
        throw Program.Failure(description: "cannot start \(name): \(Program.missingInterpreter)")
    }
}
