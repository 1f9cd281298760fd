import Glibc

/// A file with bearer tokens for the admin API, one per line. Nodes accept each of them, and commands send the first.
package enum AdminTokenFile {
    private static let maximumBytes: Int = 4_096
    private static let lengths: ClosedRange<Int> = 32...512

    /// Reads the tokens for a node, which reads them repeatedly and must not block on a pipe.
    package static func read(_ path: String) throws(TextFile.Failure) -> [String] {
        var status = stat()
        if stat(path, &status) == 0, status.st_mode & S_IFMT != S_IFREG || status.st_size > maximumBytes {
            throw TextFile.Failure(description: "it must be a regular file of at most \(maximumBytes) bytes")
        }
        return try tokens(in: try TextFile.read(path))
    }

    /// At least one token. Empty lines and lines that begin with `#` are skipped. Errors never quote the text.
    package static func tokens(in text: String) throws(TextFile.Failure) -> [String] {
        let advice = "`openssl rand -hex 32` generates one"
        var tokens: [String] = []
        for (index, line) in text.split(separator: "\n", omittingEmptySubsequences: false).enumerated() {
            let token = String(line).asSecret
            if token.isEmpty || token.hasPrefix("#") { continue }
            guard isToken(token) else {
                let rule = "\(lengths.lowerBound) to \(lengths.upperBound) letters, digits and -._~+/="
                throw TextFile.Failure(description: "line \(index + 1) is not a token of \(rule); \(advice)")
            }
            tokens.append(token)
        }
        guard !tokens.isEmpty else { throw TextFile.Failure(description: "it contains no token; \(advice)") }
        return tokens
    }

    package static func isToken(_ text: String) -> Bool {
        lengths.contains(text.utf8.count) && text.utf8.allSatisfy(isTokenByte)
    }

    private static func isTokenByte(_ byte: UInt8) -> Bool {
        switch byte {
        case 0x30...0x39, 0x41...0x5A, 0x61...0x7A: true
        default: "-._~+/=".utf8.contains(byte)
        }
    }
}
