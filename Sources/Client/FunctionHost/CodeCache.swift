import ClientSettings
import EventModel
import NIOCore
import NIOPosix
import SansIO
import ZipFiles

/// An unpacked zip, which is removed when neither the cache nor a program needs it.
final class CodeFolder: Sendable {
    let path: String
    let sha256: String
    private let workspace: Workspace

    /// Verifies and unpacks a zip. It blocks.
    init(_ zip: [UInt8], sha256: String, at path: String, in workspace: Workspace) throws {
        (self.path, self.sha256, self.workspace) = (path, sha256, workspace)
        guard Base64.encode(OpenSSLDigest.sha256(zip)) == sha256 else {
            throw Program.Failure(description: "it does not have the SHA-256 \(sha256)")
        }
        try workspace.change { try ZipReader.unpack(zip, into: path) }
    }

    deinit {
        NIOThreadPool.singleton.submit { [path, workspace] _ in workspace.remove(path) }
    }
}

/// Downloads each zip once for all workers of a process, and keeps the ones that were used last.
final class CodeCache {
    typealias Completion = (Result<CodeFolder, FunctionNode.Failure>) -> Void

    private final class Download {
        let sha256: String
        let size: Int
        let version: String
        var bytes: [UInt8] = []
        var part: Int = 0
        var waiting: [Completion] = []

        init(sha256: String, size: Int, version: String) {
            (self.sha256, self.size, self.version) = (sha256, size, version)
        }
    }

    private static let capacity: Int = 4
    /// A download outlasts a failover or throttling without starting again.
    private static let attemptsPerPart: Int = 20

    private let node: FunctionNode
    private let workspace: Workspace
    private let eventLoop: any EventLoop
    private var folders: [CodeFolder] = []
    private var downloads: [String: Download] = [:]
    private var lastNumber: Int = 0

    init(node: FunctionNode, workspace: Workspace, eventLoop: any EventLoop) {
        (self.node, self.workspace, self.eventLoop) = (node, workspace, eventLoop)
    }

    func folder(sha256: String, size: Int, version: String, completion: @escaping Completion) {
        if let index = folders.firstIndex(where: { $0.sha256 == sha256 }) {
            let folder = folders.remove(at: index)
            folders.append(folder)
            return completion(.success(folder))
        }
        let download = downloads[sha256] ?? Download(sha256: sha256, size: size, version: version)
        download.waiting.append(completion)
        if downloads.updateValue(download, forKey: sha256) == nil { fetch(download) }
    }

    private func fetch(_ download: Download, attempt: Int = 1) {
        guard download.bytes.count < download.size else { return unpack(download) }
        let request: JSONObject = [
            "Version": .string(download.version), "CodeSha256": .string(download.sha256),
            "Part": .integer(download.part),
        ]
        node.call("code", request, timeout: .seconds(60)) { [self] result in
            switch result {
            case .success(let output):
                guard let text = output["Bytes"]?.string, let part = Base64.decode(text.utf8.span), !part.isEmpty else {
                    return finish(download, .failure(.permanent("the node sent a malformed part of the code")))
                }
                download.bytes += part
                download.part += 1
                fetch(download)
            case .failure(let failure) where failure.isPermanent || attempt == Self.attemptsPerPart:
                finish(download, .failure(failure))
            case .failure: node.retry(after: .milliseconds(500)) { [self] in fetch(download, attempt: attempt + 1) }
            }
        }
    }

    private func unpack(_ download: Download) {
        lastNumber += 1
        let (zip, hash, path) = (download.bytes, download.sha256, "\(workspace.path)/code-\(lastNumber)")
        NIOThreadPool.singleton.runIfActive(eventLoop: eventLoop) { [workspace] in
            try CodeFolder(zip, sha256: hash, at: path, in: workspace)
        }
        .assumeIsolated().whenComplete { [self] result in
            if case .success(let folder) = result { folders = (folders + [folder]).suffix(Self.capacity) }
            finish(
                download,
                result.mapError { .permanent("the code cannot be unpacked in \(workspace.path): \($0)") }
            )
        }
    }

    private func finish(_ download: Download, _ result: Result<CodeFolder, FunctionNode.Failure>) {
        downloads[download.sha256] = nil
        for completion in download.waiting { completion(result) }
    }
}
