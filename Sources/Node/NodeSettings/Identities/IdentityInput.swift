import Foundation

/// The identity file as entries of the cell state. Its methods block.
struct IdentityInput: Sendable {
    /// Nil if the file is missing, or cannot be used as a whole.
    private(set) var entries: [String: String]?
    private(set) var isMissing: Bool = true
    /// Set in a file that a member has written, as members did up to format 6.
    private(set) var cellVersion: String?
    /// Of the file as it was last read without errors, so that a takeover need not parse it.
    private var digest: [UInt8]?

    /// Returns the errors. An account with an error keeps its `former` entries, less what the file revokes.
    mutating func read(_ path: String?, sealing: SealingKey?, former: () -> [String: String]) -> [ReloadRefusal] {
        guard let path, FileManager.default.fileExists(atPath: path) else {
            self = IdentityInput()
            return []
        }
        isMissing = false
        do {
            let data: Data = try IdentityFile.read(path)
            let found: [UInt8] = OpenSSLDigest.sha256(Array(data) + (sealing?.fingerprint ?? "").utf8)
            guard found != digest else { return [] }
            let reading: IdentityReading = try IdentityReading(data, path, sealing: sealing)
            let listing: AccountListing = AccountListing(reading.tree)
            let problems: [FileRemark] = reading.problems + listing.duplicates
            entries = try reading.entries(former: problems.isEmpty ? [:] : former(), listing: listing, errors: problems)
            cellVersion = reading.file.cellVersion
            digest = problems.isEmpty ? found : nil
            return AccountFiles.refusals(problems, path, listing, reason: \.text)
        } catch {
            entries = nil
            digest = nil
            return [ReloadRefusal(unreadable: path, error)]
        }
    }
}
