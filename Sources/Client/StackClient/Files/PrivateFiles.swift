import Foundation
import Glibc
import InputFiles
import SansIO
import TemplateTree

/// Recognizes the files that must not be uploaded with a function's code, and those that probably should not.
struct PrivateFiles {
    private struct Input {
        var path: String
        var status: stat
    }

    /// A folder with all names of one row belongs to a node: that of `busbar dev`, a store or its backup, and those of a member or
    /// an edge before its first start.
    private static let nodeFolders: [[String]] = [
        ["keys.json", "endpoints.key"], ["rocksdb", "journal"], ["identities.json", "node.pem"],
        ["guardrails.json", "node.key"],
    ]
    private static let credentialFolders: [String] = [".aws", ".ssh"]
    private static let secretNames: [String] = [
        ".envrc", ".git-credentials", ".netrc", ".npmrc", ".pgpass", ".pypirc", "credentials", "credentials.json",
        "id_dsa", "id_ecdsa", "id_ed25519", "id_rsa", "secrets.json", "secrets.toml", "secrets.yaml", "secrets.yml",
    ]
    private static let secretEndings: [String] = [
        ".env", ".jks", ".key", ".p12", ".pfx", ".tfstate", ".tfvars", ".token",
    ]
    private static let exampleEndings: [String] = [".example", ".sample", ".template"]
    private static let maximumComparedBytes: Int = 16 << 20

    private var inputs: [Input] = []

    /// Notes a file from which the command reads parameters or credentials. A pipe or a missing file cannot be in a zip.
    mutating func add(input path: String) {
        var status: stat = stat()
        let isInput: Bool = path == InputFile.standardInput || path == "/dev/stdin"
        let result: Int32 = isInput ? fstat(STDIN_FILENO, &status) : stat(path, &status)
        guard result == 0, status.st_mode & S_IFMT == S_IFREG else { return }
        inputs.append(Input(path: path, status: status))
    }

    /// Why a file or a folder is left out; nil if it is not. A link counts as what it leads to.
    func reason(toLeaveOut path: String, isLink: Bool) throws(TemplateError) -> String? {
        var status: stat = stat()
        guard stat(path, &status) == 0 else { return nil }
        if status.st_mode & S_IFMT == S_IFREG, try isInput(path, status) {
            return "this command reads parameters or credentials from it"
        }
        if status.st_mode & S_IFMT == S_IFDIR, let kind = Self.kind(ofFolder: path) { return "it is \(kind)" }
        guard isLink, let resolved = realpath(path, nil) else { return nil }
        defer { free(resolved) }
        var place: String = ""
        for part in String(cString: resolved).split(separator: "/") {
            place += "/\(part)"
            if let kind = Self.kind(ofFolder: place) { return "it leads into \(kind)" }
        }
        return nil
    }

    /// Whether such a file usually has secrets. A function may need it, so it is uploaded.
    static func looksSecret(_ path: String, size: Int) throws(TemplateError) -> Bool {
        let name: String = Self.name(of: path).lowercased()
        if secretNames.contains(name) || secretEndings.contains(where: name.hasSuffix) { return true }
        if name.hasBytePrefix(".env.") { return !exampleEndings.contains(where: name.hasSuffix) }
        // Libraries bring the certificates of CAs in such files.
        guard name.hasSuffix(".pem"), size <= maximumComparedBytes else { return false }
        return try bytes(at: path).firstRange(of: Array(" PRIVATE KEY".utf8)) != nil
    }

    /// `cdk synth` and `sam build` copy the code's folder, so a copy with the same name counts too.
    private func isInput(_ path: String, _ status: stat) throws(TemplateError) -> Bool {
        for input in inputs where input.status.st_size == status.st_size {
            if input.status.st_dev == status.st_dev, input.status.st_ino == status.st_ino { return true }
            guard TextKey(Self.name(of: input.path)) == TextKey(Self.name(of: path)),
                (1...Self.maximumComparedBytes).contains(Int(status.st_size))
            else { continue }
            if try Self.bytes(at: input.path) == Self.bytes(at: path) { return true }
        }
        return false
    }

    private static func kind(ofFolder path: String) -> String? {
        if credentialFolders.contains(name(of: path)) { return "a folder of credentials" }
        let isOfNode: Bool = nodeFolders.contains { (names: [String]) -> Bool in
            names.allSatisfy { access("\(path)/\($0)", F_OK) == 0 }
        }
        return isOfNode ? "the data folder of a node" : nil
    }

    private static func name(of path: String) -> String { String(path.split(separator: "/").last ?? "") }

    private static func bytes(at path: String) throws(TemplateError) -> [UInt8] {
        do { return try StackFile.bytes(at: path, maximumBytes: maximumComparedBytes) } catch {
            throw TemplateError(line: nil, "\(path): \(error.message)")
        }
    }
}
