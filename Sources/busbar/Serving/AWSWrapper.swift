import ArgumentParser
import Foundation
import FunctionHost

/// A script named `aws` that passes `--endpoint-url` to the real command, some of whose versions would otherwise call AWS.
///
/// It is the same for all nodes, and is not in a data directory, whose deletion would uncover the real command.
enum AWSWrapper {
    /// The real command gets a `PATH` without the script, because a shim of a version manager searches that again.
    private static let script: String = #"""
        #!/bin/sh
        # Written by `busbar env`. Runs the next aws on the PATH with the node's endpoint, and never without one.
        rest=$PATH: others=
        while [ -n "$rest" ]; do
            folder=${rest%%:*} rest=${rest#*:}
            [ "${folder:-.}/aws" -ef "$0" ] || others=$others$folder:
        done
        PATH=${others%:}
        if [ -z "$others" ] || ! command -v aws >/dev/null; then
            echo "aws: the command is not installed" >&2
            exit 127
        fi
        for word; do
            case $word in --endpoint-url | --endpoint-url=?*) exec aws "$@" ;; esac
        done
        exec aws --endpoint-url "${AWS_ENDPOINT_URL:?is not set. Pass --endpoint-url, or use another terminal for AWS}" "$@"

        """#

    /// Writes the script, and returns the shell commands that put it first on the `PATH`.
    static func install(environment: [String: String]) throws -> [String] {
        let homes: [String?] = [environment["XDG_STATE_HOME"], environment["HOME"].map { $0 + "/.local/state" }]
        let folders: [String] =
            homes.compactMap { $0.map { $0 + "/busbar/bin" } } + ["/tmp/busbar-\(geteuid())/bin"]
        var reasons: [String] = []
        for folder in folders {
            do { try write(into: folder) } catch {
                reasons.append("\(folder): \((error as? Refusal)?.reason ?? error.localizedDescription)")
                continue
            }
            let word: String = ShellWord.quoted(folder)
            return [
                "case $PATH in \(word):*) ;; *) export PATH=\(word):\"$PATH\" ;; esac",
                "unalias aws 2>/dev/null || true", "unset -f aws 2>/dev/null || true",
            ]
        }
        throw ValidationError(
            "No folder can take the wrapper of the aws command (\(reasons.joined(separator: "; "))). "
                + "Set XDG_STATE_HOME to a folder that only you can change."
        )
    }

    private struct Refusal: Error {
        let reason: String
    }

    private static func write(into folder: String) throws {
        guard folder.hasPrefix("/"), !folder.contains(":") else { throw Refusal(reason: "it cannot be on the PATH") }
        let files: FileManager = .default
        let shared = Refusal(reason: "other users can change it")
        let names: [Substring] = folder.split(separator: "/")
        // Each step is checked before the next is made. Another user's link could lead elsewhere later.
        for count in 1...names.count {
            let path: String = "/" + names.prefix(count).joined(separator: "/")
            if !files.fileExists(atPath: path) {
                try files.createDirectory(
                    atPath: path,
                    withIntermediateDirectories: true,
                    attributes: [.posixPermissions: 0o700]
                )
            }
            var status = stat()
            guard lstat(path, &status) == 0, [0, geteuid()].contains(status.st_uid),
                CodeUser.isProtected(path, allowsSticky: true), count < names.count || status.st_mode & 0o022 == 0
            else { throw shared }
        }
        // Other terminals may run the script meanwhile, so it is complete and executable before it gets its name.
        let draft: String = "\(folder)/.aws-\(UUID().uuidString)"
        defer { unlink(draft) }
        try Data(script.utf8).write(to: URL(fileURLWithPath: draft))
        guard chmod(draft, 0o700) == 0, access(draft, X_OK) == 0, rename(draft, folder + "/aws") == 0 else {
            throw Refusal(reason: String(cString: strerror(errno)))
        }
    }
}
