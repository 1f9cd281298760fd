import Foundation

/// Paths and names of variables as messages show them. People confuse a secret with the name of its place, so that what may be a
/// secret is not shown.
extension String {
    /// The length from which a text may be a secret.
    private static let secretCharacters = 16
    /// How the names of files with certificates and keys end.
    private static let fileTypes = ["pem", "crt", "cer", "key", "keys"]

    /// What a message says of an absolute path at which no file can be read.
    ///
    /// - Parameters:
    ///   - reason: why the file cannot be read.
    ///   - text: the path as the user wrote it, perhaps relative; nil if that is not known.
    /// - Returns: the path and the reason, or the reason alone.
    package func unreadable(_ reason: String, writtenAs text: String? = nil) -> String {
        isPath(writtenAs: text) ? "\(self): \(reason)" : "\(reason); a path belongs here"
    }

    /// The name of a variable that is not set.
    package var shownVariable: String { isVariable ? self : "a name belongs here" }

    /// Whether the text is surely the path of something, even if that does not exist.
    private func isPath(writtenAs text: String?) -> Bool {
        let (files, url) = (FileManager.default, URL(fileURLWithPath: self))
        if count < Self.secretCharacters || files.fileExists(atPath: self) { return true }
        if Self.fileTypes.contains(url.pathExtension) { return true }
        let folder = url.deletingLastPathComponent().path
        let hasFolder = folder != "/" && files.fileExists(atPath: folder)
        guard let text else { return hasFolder && url.lastPathComponent.count < Self.secretCharacters }
        return text.count < Self.secretCharacters || hasFolder && text.contains("/")
    }

    /// Whether the text can be the name of a variable and no secret.
    private var isVariable: Bool {
        count < Self.secretCharacters
            || contains("_")
                && utf8.allSatisfy { (0x41...0x5A).contains($0) || (0x30...0x39).contains($0) || $0 == 0x5F }
    }
}
