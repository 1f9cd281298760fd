import SansIO

/// The zips that one command has packed or downloaded. Specs and records name code only by its digest.
final class CodeArchives {
    private var byDigest: [TextKey: CodeArchive] = [:]

    subscript(digest: String) -> CodeArchive? { byDigest[TextKey(digest)] }

    func keep(_ archive: CodeArchive) { byDigest[TextKey(archive.sha256)] = archive }
}
