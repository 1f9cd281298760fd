import Foundation
import SansIO
import TemplateTree

/// The files of a `cdk.out`. Its manifests cannot lead to any file outside of it.
struct AssemblyFolder {
    /// Manifests can have a stack trace for each construct.
    static let maximumManifestBytes: Int = 64 << 20

    let path: String
    /// Without links, and with a slash at its end.
    private let root: String

    init(_ path: String) throws(StackFailure) {
        guard let real = Self.realPath(path) else { throw StackFailure("\(path) does not exist: run cdk synth.") }
        self.path = path.hasSuffix("/") && path != "/" ? String(path.dropLast()) : path
        root = real == "/" ? real : "\(real)/"
    }

    /// A file as messages name it.
    func shown(_ file: String) -> String { "\(path)/\(file)" }

    func failure(_ node: TemplateNode, in file: String, _ message: String) -> StackFailure {
        StackFailure([node.error(message)], in: shown(file))
    }

    /// The existing file or folder that `name` in `file` refers to, relative to the root.
    func locate(_ name: TemplateNode, in file: String) throws(StackFailure) -> String {
        guard let text = name.text, !text.isEmpty, !text.utf8.contains(0) else {
            throw failure(name, in: file, "a path is expected here.")
        }
        let outside: String = "\(text) is outside of \(path). Run cdk synth again, without --no-staging."
        guard !text.hasBytePrefix("/") else { throw failure(name, in: file, outside) }
        var parts: [Substring] = file.split(separator: "/").dropLast()
        for part in text.split(separator: "/") where part != "." {
            if part != ".." {
                parts.append(part)
            } else if parts.popLast() == nil {
                throw failure(name, in: file, outside)
            }
        }
        guard let real = Self.realPath(root + parts.joined(separator: "/")) else {
            throw failure(name, in: file, "\(text) is missing or cannot be read. Run cdk synth again.")
        }
        guard real.hasBytePrefix(root) else { throw failure(name, in: file, outside) }
        return String(decoding: real.utf8.dropFirst(root.utf8.count), as: UTF8.self)
    }

    func read(_ file: String, maximumBytes: Int = maximumManifestBytes) throws(StackFailure) -> TemplateNode {
        let document: TemplateNode
        do { document = try TemplateDocument.read(root + file, maximumBytes: maximumBytes) } catch {
            throw StackFailure([error], in: shown(file))
        }
        guard document.members != nil else { throw failure(document, in: file, "a JSON object is expected here.") }
        return document
    }

    /// The members of an object that may be missing.
    func members(_ node: TemplateNode?, in file: String) throws(StackFailure) -> [TemplateNode.Member] {
        guard let node else { return [] }
        guard let members = node.members else { throw failure(node, in: file, "an object is expected here.") }
        return members
    }

    func text(_ node: TemplateNode, in file: String) throws(StackFailure) -> String {
        guard let text = node.text else { throw failure(node, in: file, "a string is expected here.") }
        return text
    }

    /// The path in a property of an artifact.
    func locate(_ property: String, of artifact: TemplateNode, in file: String) throws(StackFailure) -> String {
        guard let name = artifact["properties"]?[property] else {
            throw failure(artifact, in: file, "the artifact lacks properties.\(property).")
        }
        return try locate(name, in: file)
    }

    private static func realPath(_ path: String) -> String? {
        guard let resolved = realpath(path, nil) else { return nil }
        defer { free(resolved) }
        return String(cString: resolved)
    }
}
