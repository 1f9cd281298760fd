import Foundation
import Glibc

/// The paths of the host that the worker's operator shows to deployed code.
package struct AllowedPaths: Sendable {
    var readable: [String]
    var writable: [String]

    package init(readable: [String], writable: [String]) {
        let absolute: (String) -> String = { URL(fileURLWithPath: $0).standardized.path }
        (self.readable, self.writable) = (readable.map(absolute), writable.map(absolute))
    }
}

/// What deployed code sees of the host: the system's programs, the interpreters, and the allowed paths. Nothing that a function's
/// owner can set has an effect on it.
struct CodeView: Sendable {
    private static let systemFolders: [String] =
        ["", "/usr", "/usr/local"].flatMap { prefix in
            ["bin", "sbin", "lib", "lib32", "lib64", "libexec", "share"].map { "\(prefix)/\($0)" }
        } + ["/nix/store", "/sys/devices/system/cpu", "/sys/fs/cgroup", "/var/lib/ca-certificates"]
    /// What programs need of `/etc` to load libraries, resolve names and verify certificates.
    private static let systemSettings: [String] = [
        "alternatives", "ca-certificates", "crypto-policies", "fonts", "gai.conf", "group", "host.conf", "hosts",
        "ld.so.cache", "localtime", "mime.types", "nsswitch.conf", "os-release", "passwd", "pki/ca-trust",
        "pki/tls/cert.pem", "pki/tls/certs", "pki/tls/openssl.cnf", "protocols", "resolv.conf", "services",
        "ssl/ca-bundle.pem", "ssl/cert.pem", "ssl/certs", "ssl/openssl.cnf", "timezone",
    ].map { "/etc/\($0)" }
    /// The variables that name files with the worker's credentials.
    private static let credentialVariables: [String] = [
        "AWS_CONFIG_FILE", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", "AWS_SHARED_CREDENTIALS_FILE",
        "AWS_WEB_IDENTITY_TOKEN_FILE", "BUSBAR_ADMIN_KEY", "BUSBAR_ADMIN_TOKEN_FILE",
    ]

    /// The executables by their names.
    let interpreters: [String: String]
    private let installed: [String]
    private let allowed: AllowedPaths
    /// The worker's home and working directory.
    private let ownFolders: [String]
    private let credentials: [String]

    /// `variables` are the worker's, and `authority` is the CA file of the node.
    init(allowing allowed: AllowedPaths, authority: String?, user: CodeUser, variables: [String: String]) {
        let account: String? = getpwuid(geteuid()).map { String(cString: $0.pointee.pw_dir) }
        let homes: [String] = Self.withTargets([variables["HOME"], account].compactMap(\.self))
        let found: [String: Interpreter] = Interpreter.questions.keys.reduce(into: [:]) {
            $0[$1] = Interpreter($1, variables: variables, homes: homes)
        }
        interpreters = found.mapValues(\.executable)
        let needed: [String] = Self.withTargets(found.values.flatMap(\.paths) + [authority].compactMap(\.self))
        installed = Self.outermost(needed.filter { !Self.isOfSystem($0) && user.reaches($0) })
        self.allowed = allowed
        ownFolders = homes + [FileManager.default.currentDirectoryPath]
        credentials =
            Self.credentialVariables.compactMap { variables[$0] }
            + homes.flatMap { ["\($0)/.aws/config", "\($0)/.aws/credentials"] }
    }

    static func isOfSystem(_ path: String) -> Bool {
        (systemFolders + systemSettings).contains(where: path.isAtOrBelow)
    }

    /// The options of bubblewrap that mount the view. `workspace` has the code and the temporary files of other processes.
    func options(hiding workspace: String?) -> [String] {
        var options: [String] = Self.systemFolders.flatMap { path in
            let target: String? = try? FileManager.default.destinationOfSymbolicLink(atPath: path)
            return target.map { ["--symlink", $0, path] } ?? ["--ro-bind-try", path, path]
        }
        let shown: [String] = Self.systemFolders + installed
        options += (Self.systemSettings + installed).flatMap { ["--ro-bind-try", $0, $0] }
        for folder in Set(ownFolders.compactMap(CodeUser.resolve)).sorted()
        where !shown.contains(folder) && shown.contains(where: folder.isAtOrBelow) {
            options += ["--tmpfs", folder]
        }
        let chosen: [String] = Self.withTargets(allowed.readable + allowed.writable)
        let writable: [String] = Self.withTargets(allowed.writable)
        // Outer folders come first. A link in a mounted folder is there already.
        for path in chosen.sorted()
        where CodeUser.resolve(path) == path
            || !(shown + chosen).contains(where: { $0 != path && path.isAtOrBelow($0) })
        {
            options += [writable.contains(path) ? "--bind-try" : "--ro-bind-try", path, path]
        }
        let mounted: [String] = shown + chosen
        for file in Self.places(of: credentials, in: mounted) { options += ["--ro-bind", "/dev/null", file] }
        for folder in Self.places(of: [workspace].compactMap(\.self), in: mounted) { options += ["--tmpfs", folder] }
        return options
    }

    /// Where existing paths appear below mounted folders, which may have been named by a link.
    private static func places(of paths: [String], in mounted: [String]) -> [String] {
        let targets: [String] = paths.compactMap(CodeUser.resolve)
        let found: [String] = mounted.flatMap { folder -> [String] in
            guard let source: String = CodeUser.resolve(folder) else { return [] }
            let isLinkInView: Bool =
                source != folder && (isOfSystem(folder) || mounted.contains { $0 != folder && folder.isAtOrBelow($0) })
            return isLinkInView
                ? [] : targets.filter { $0.isAtOrBelow(source) }.map { folder + $0.dropFirst(source.count) }
        }
        return Set(found).sorted()
    }

    /// The paths that exist, and the same without links.
    private static func withTargets(_ paths: [String]) -> [String] {
        Array(Set(paths.flatMap { path in CodeUser.resolve(path).map { [path, $0] } ?? [] }))
    }

    private static func outermost(_ paths: [String]) -> [String] {
        paths.filter { path in !paths.contains { $0 != path && path.isAtOrBelow($0) } }.sorted()
    }
}

extension String {
    fileprivate func isAtOrBelow(_ folder: String) -> Bool { self == folder || utf8.starts(with: (folder + "/").utf8) }
}
