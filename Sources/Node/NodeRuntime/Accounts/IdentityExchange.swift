import EventModel
import Foundation
import NodeSettings
import StorePorts

/// Keeps the identity file of the active member and the copy in the cell's store the same. Works with files, so it runs beside
/// the event loops.
///
/// When the two differ, the file counts if this member had the present copy before, because then only the file has changed since.
/// Otherwise, another member has changed the copy, and the copy counts.
package struct IdentityExchange: Sendable {
    /// What has come of comparing the two.
    package struct Outcome: Sendable {
        /// What the copy must be from now on.
        var next: SharedIdentities
        /// The changes of the store that this takes.
        var changes: [ConfigurationChange] = []
        /// Says that the file was replaced; nil if it was not.
        package var replacement: String?
        /// Why file and copy stay different; nil if they do not.
        package var problem: String?

        /// Says in the report of a reload why the members do not have the same.
        func refusal(_ problem: String, file: String) -> ReloadRefusal {
            .init(file: file, reason: "\(IdentityExchange.refusalWords): \(problem)")
        }
    }

    /// The identity file and its sealing key; nil if the configuration names none.
    package var identities: NodeConfiguration.Identities?
    /// The accounts that the configuration file declares.
    package var declared: [AccountID]
    package var dataDirectory: String
    package var environment: [String: String]

    package init(
        identities: NodeConfiguration.Identities? = nil,
        declared: [AccountID],
        dataDirectory: String,
        environment: [String: String]
    ) {
        self.identities = identities
        self.declared = declared
        self.dataDirectory = dataDirectory
        self.environment = environment
    }

    /// The file with the versions of the copy that the identity file continues. It is in the data directory, and not with the log
    /// of the cell, because a node may leave the cell and come back later.
    private var marker: String { dataDirectory + "/identities.version" }
    private static let suffix = ".before-takeover"
    package static let refusalWords = "the other members of the cell do not get this version"

    /// Compares the identity file with the copy, and replaces the file if the copy counts.
    package func settle(_ copy: SharedIdentities) -> Outcome {
        var outcome = Outcome(next: copy)
        outcome.next.declared = declared.map(\.description).sorted()
        do {
            if let identities {
                try settle(copy, identities, &outcome)
            } else if !copy.accounts.isEmpty {
                throw IdentityFile.Failure(
                    description:
                        "the configuration names no identity file (`identities`), so \(copy.accounts.count) accounts "
                        + "of the cell are missing on this member"
                )
            }
        } catch {
            outcome.problem = "\(error)"
        }
        outcome.changes = copy.changes(to: outcome.next)
        return outcome
    }

    private func settle(
        _ copy: SharedIdentities,
        _ identities: NodeConfiguration.Identities,
        _ outcome: inout Outcome
    ) throws {
        let path = identities.file
        let exists = FileManager.default.fileExists(atPath: path)
        let own = Result { exists ? try SharedIdentities.accounts(of: try sound(IdentityFile.load(path), path)) : nil }
        guard let version = copy.version else {
            guard let accounts = try own.get() else { return }
            return try share(accounts, after: nil, &outcome)
        }
        let known =
            (try? String(contentsOfFile: marker, encoding: .utf8))?.split(separator: "\n").map(String.init) ?? []
        if let accounts = try? own.get(), accounts == copy.accounts {
            if !known.contains(version) { try remember([version]) }
            return
        }
        if exists, known.contains(version) {
            guard let accounts = try own.get() else { return }
            return try share(accounts, after: version, &outcome)
        }
        try IdentityFile.replace(
            path,
            with: try sound(try copy.file, "the copy of the cell"),
            keeping: path + Self.suffix
        )
        outcome.replacement = exists ? "the former file is \(path)\(Self.suffix)" : "there was no file"
        try remember([version])
    }

    /// Makes the accounts of the file the copy. The versions are written first: whether or not the store takes the new one, the
    /// file then continues what is there.
    private func share(_ accounts: [String: [UInt8]], after former: String?, _ outcome: inout Outcome) throws {
        let version = RandomText.make(26, of: RandomText.identifier)
        try remember([former, version].compactMap { $0 })
        outcome.next.version = version
        outcome.next.accounts = accounts
    }

    private func remember(_ versions: [String]) throws {
        do {
            try Data(versions.joined(separator: "\n").utf8).write(to: URL(fileURLWithPath: marker), options: .atomic)
        } catch {
            throw IdentityFile.Failure(description: "\(marker) cannot be written: \(error.localizedDescription)")
        }
    }

    /// Returns a file if a node can start with it. Otherwise it must not replace what another member has.
    private func sound(_ file: IdentityFile, _ name: String) throws -> IdentityFile {
        var problems: [String] = []
        var sealing: SealingKey?
        if identities?.sealingKeyFile != nil || identities?.sealingKeyVariable != nil {
            sealing = try SealingKey(
                file: identities?.sealingKeyFile,
                variable: identities?.sealingKeyVariable,
                environment: environment
            )
        }
        let accounts = file.accounts(sealing: sealing, problems: &problems)
        problems += accounts.duplicates
        guard let first = problems.first else { return file }
        let more = problems.count > 1 ? ", and \(problems.count - 1) more problems" : ""
        throw IdentityFile.Failure(description: "\(name) cannot be used here: \(first)\(more)")
    }
}

extension IdentityExchange {
    /// - Parameters:
    ///   - files: the files of this member, whose configuration file is read already.
    ///   - configuration: the configuration of this member.
    ///   - environment: the variables that the files may name.
    init(_ files: AccountFiles, _ configuration: NodeConfiguration, _ environment: [String: String]) {
        identities = files.identities
        declared = files.written.map(\.id)
        dataDirectory = configuration.dataDirectory
        self.environment = environment
    }
}

extension SharedIdentities {
    /// What the configuration file of this member declares differently from that of the member that was active before; nil if
    /// nothing.
    func difference(from declared: [AccountID]) -> String? {
        guard version != nil || !self.declared.isEmpty else { return nil }
        let (before, now) = (Set(self.declared), Set(declared.map(\.description)))
        let parts = [("missing here", before.subtracting(now)), ("only here", now.subtracting(before))]
            .filter { !$0.1.isEmpty }.map { "\($0.0): \($0.1.sorted().prefix(20).joined(separator: ", "))" }
        return parts.isEmpty ? nil : parts.joined(separator: "; ")
    }
}
