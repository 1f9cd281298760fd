import EventModel
import Foundation
import Replication

/// Keeps the files that commands edit up to date, so that the commands work on any member.
extension StateFiles {
    /// The suffix of a file that the cell's version has replaced when the member joined.
    private static let backupSuffix: String = ".before-takeover"

    /// Names the versions of the cell's identities that the identity file continues. It outlives the membership, because a lone
    /// node may form a cell again.
    private var versionPath: String { configuration.dataDirectory + "/identities.version" }

    /// Writes the state to the identity file, the key ring and the copies of the revocation lists. Unsubmitted edits stay.
    ///
    /// - Returns: an error for each file that remains out of date.
    package mutating func write(_ state: CellState) -> [String] {
        var failures: [String] = []
        func attempt(_ work: () throws -> Void) {
            do { try work() } catch { failures.append("\(error)") }
        }
        attempt { try writeIdentities(state) }
        attempt { try writeRing(state) }
        for lists in SharedRevocations.allCases { attempt { try lists.save(state, in: configuration.dataDirectory) } }
        attempt { try saveBaseline() }
        return failures
    }

    /// Brings the files up to date for a member that becomes a lone node, which then uses nothing else.
    ///
    /// - Returns: warnings about what only the cell has.
    /// - Throws: ``IdentityFile/Failure`` if the files would grant access that the cell does not.
    package mutating func leave(_ state: CellState) throws -> [String] {
        try read(against: state)
        var failures = write(state).map { "\($0) (if the file is corrupt, delete it)" }
        // Unlike a member, a lone node needs the file even without a tenant.
        if let path = configuration.identities?.file, failures.isEmpty, !FileManager.default.fileExists(atPath: path) {
            try IdentityFile.edit(path) { _ in }
        }
        let isShared = state.entries[CellState.membersKey] != nil
        let grants = overwriting(state).filter { edit in
            isShared && EntryKind.declared.contains(edit.key) && edit.value != nil
                && (edit.isAddition || EntryPath(edit.key).kind == "key")
        }
        failures += grants.map {
            "remove \(EntryPath($0.key).subject) from \(file), because the cell lacks it or has replaced it"
        }
        guard failures.isEmpty else {
            throw IdentityFile.Failure(
                description: "the store is complete, but the files do not have the state of the cell: "
                    + failures.joined(separator: "; ")
            )
        }
        return (isShared ? differences(from: state) : []).map {
            "Warning: \(file) differs from the cell, and now applies: \($0)"
        }
    }

    /// Returns the first baseline of the identity file. The file counts as edited only if it continues the cell's present version;
    /// otherwise it is replaced.
    func adoptIdentityFile(_ state: CellState) throws -> [String: String] {
        let shared = EntryKind.identity.entries(in: state.entries)
        guard let path = configuration.identities?.file, FileManager.default.fileExists(atPath: path),
            let version = state.entries[EntryKind.identityVersionKey],
            (try? TextFile.read(versionPath))?.contains(version) != true
        else { return shared }
        let found = try? IdentityFile.load(path)
        let own = try? found?.entries()
        // After a restore, only the file itself names its version.
        guard own != shared, found?.cellVersion != version else { return shared }
        let file = try IdentityFile(entries: shared)
        // If this fails, so does the next write, which reports it.
        let isReplaced = (try? IdentityFile.replace(path, with: file, keeping: path + Self.backupSuffix)) != nil
        return isReplaced ? shared : own ?? [:]
    }

    /// Handles an identity file that is no edit of the one that this member wrote. An earlier copy is replaced, and a file that a
    /// command has created from nothing only adds its accounts.
    ///
    /// - Returns: whether the file was replaced.
    mutating func checkOrigin(
        of file: IdentityFile,
        at path: String,
        _ state: CellState,
        _ baseline: inout StateBaseline
    ) throws -> Bool {
        let known = EntryKind.identity.entries(in: baseline.entries)
        guard let version = file.cellVersion else {
            let isUnrelated = file.accounts.allSatisfy {
                AccountID($0.id) != nil && known[EntryKind.identity.key($0.id)] == nil
            }
            if isUnrelated, self.baseline != nil, !isReadOnly(path) {
                for key in known.keys { baseline.settle(key, nil) }
            }
            return false
        }
        let written = try? TextFile.read(versionPath)
        guard version != written, version != state.entries[EntryKind.identityVersionKey], try file.entries() != known
        else { return false }
        var restored = try IdentityFile(entries: known)
        restored.cellVersion = written
        try IdentityFile.replace(path, with: restored, keeping: path + ".outdated")
        let reason =
            "an outdated copy was moved to \(path).outdated; to apply it anyway, remove its cellVersion and put it back"
        outdatedCopy = ReloadRefusal(file: path, reason: reason)
        return true
    }

    private func isReadOnly(_ path: String) -> Bool {
        access(URL(fileURLWithPath: path).deletingLastPathComponent().path, W_OK) != 0
    }

    private mutating func writeIdentities(_ state: CellState) throws {
        guard let version = state.entries[EntryKind.identityVersionKey] else { return }
        let shared = EntryKind.identity.entries(in: state.entries)
        guard let path = configuration.identities?.file else {
            guard !shared.isEmpty else { return }
            throw IdentityFile.Failure(description: "\(file) names no identity file for the accounts of the cell")
        }
        let known = EntryKind.identity.entries(in: baseline?.entries ?? [:])
        let exists = FileManager.default.fileExists(atPath: path)
        // Returns the keys that it has updated.
        func update(_ file: inout IdentityFile) throws -> [String] {
            var own = exists ? try file.entries() : known
            guard !exists || own.count == file.entryCount else {
                throw IdentityFile.Failure(description: "\(path) has duplicate entries")
            }
            let keys = known.keysDiffering(from: shared).filter { own[$0] == known[$0] }
            for key in keys { own[key] = shared[key] }
            file = try IdentityFile(entries: own)
            file.cellVersion = version
            return keys
        }
        let isNewVersion = (try? TextFile.read(versionPath)) != version
        guard !exists || known != shared || isNewVersion else { return }
        var preview = exists ? try IdentityFile.load(path) : IdentityFile()
        // A read-only file with the right contents needs no version.
        let needsVersion = isNewVersion && !isReadOnly(path)
        if try !exists || needsVersion || !update(&preview).isEmpty {
            // A full disk must show before the file is ahead of its baseline.
            try saveBaseline()
            validIdentities = nil
            for key in try IdentityFile.edit(path, update) { baseline?.settle(key, shared[key]) }
        }
        if isNewVersion { try DurableFile.write(version, to: versionPath) }
    }

    private mutating func writeRing(_ state: CellState) throws {
        guard let path = configuration.cluster?.gossip?.keyRing, let shared = state.entries[EntryKind.ringKey] else {
            return
        }
        if FileManager.default.fileExists(atPath: path) {
            let own = try GossipKeyRing.load(path)
            guard own.text != shared, own.text == baseline?.entries[EntryKind.ringKey] else { return }
            if try Set(own.keys).isDisjoint(with: GossipKeyRing(shared).keys) { try own.save(path + Self.backupSuffix) }
        }
        try GossipKeyRing(shared).save(path)
        baseline?.settle(EntryKind.ringKey, shared)
    }
}
