/// `s3://BUCKET/PREFIX` or `file:///DIRECTORY`.
package enum BucketURL: Equatable, Sendable, CustomStringConvertible {
    /// The prefix may be empty, and has no slash at either end.
    case s3(bucket: String, prefix: String)
    case directory(String)

    /// The text never repeats the URL, which may contain a password.
    package struct Invalid: Error, CustomStringConvertible {
        package let description: String
    }

    /// Whether an argument is meant as a URL, and not as a path.
    package static func isURL(_ text: String) -> Bool { text.prefixMatch(of: #/[A-Za-z][A-Za-z0-9]*:\/\//#) != nil }

    /// Such a path needs no escaping, which stores sign in different ways.
    private static func isName(_ text: String) -> Bool {
        text.split(separator: "/", omittingEmptySubsequences: false).allSatisfy {
            $0.wholeMatch(of: #/[A-Za-z0-9_-][A-Za-z0-9_.-]*/#) != nil
        }
    }

    package init(_ text: String) throws(Invalid) {
        if text.hasPrefix("file:///") {
            let segments = text.dropFirst("file://".count).split(separator: "/")
            guard !segments.isEmpty, !segments.contains(where: { $0 == "." || $0 == ".." || $0.contains("\0") }) else {
                throw Invalid(
                    description: "a directory's URL has a full path without . and .., like file:///mnt/backups/hub"
                )
            }
            self = .directory("/" + segments.joined(separator: "/"))
            return
        }
        guard text.hasPrefix("s3://") else {
            throw Invalid(description: "a bucket's URL is s3://BUCKET/PREFIX or file:///DIRECTORY")
        }
        let rest = text.dropFirst("s3://".count)
        let bucket = String(rest.prefix { $0 != "/" })
        var prefix = String(rest.dropFirst(bucket.count + 1))
        if prefix.hasSuffix("/") { prefix.removeLast() }
        guard (3...63).contains(bucket.count), Self.isName(bucket) else {
            throw Invalid(
                description: "a bucket's name has 3 to 63 letters, digits, '-', '_' and '.', and no host or key"
            )
        }
        guard prefix.isEmpty || prefix.count <= 256 && Self.isName(prefix) else {
            throw Invalid(
                description:
                    "a prefix has at most 256 letters, digits, '-', '_', '.' and single '/', and no part of it "
                    + "begins with '.'"
            )
        }
        self = .s3(bucket: bucket, prefix: prefix)
    }

    package var description: String {
        switch self {
        case .s3(let bucket, let prefix): "s3://\(bucket)\(prefix.isEmpty ? "" : "/")\(prefix)"
        case .directory(let path): "file://\(path)"
        }
    }
}
