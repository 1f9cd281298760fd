import EventModel
import Foundation

/// The accounts, users, roles and access keys in force, by the file that declares them: the configuration file or the identity
/// file. Each file is updated on its own, so that a mistake in one of them does not keep back the other.
package struct AccountFiles: Sendable {
    /// The accounts of both files.
    package private(set) var accounts: [NodeConfiguration.Account]
    private let file: String
    /// The accounts of the configuration file, and those of the identity file.
    package private(set) var written: [NodeConfiguration.Account]
    package private(set) var sealed: [NodeConfiguration.Account]
    package private(set) var identities: NodeConfiguration.Identities?

    /// Starts with what a node has read from `file` when it started.
    package init(_ configuration: NodeConfiguration, file: String) {
        self.file = file
        accounts = configuration.accounts
        written = configuration.fileAccounts
        sealed = configuration.identityAccounts
        identities = configuration.identities
    }

    /// Applies what the files say now.
    ///
    /// - Parameters:
    ///   - reading: the configuration file; nil when it cannot be used as a whole, and then nothing of it changes.
    ///   - environment: the variables that the files may name.
    ///   - covers: whether the node's certificate covers an account.
    /// - Returns: everything that was refused, whatever part of the configuration file it is about.
    package mutating func update(
        _ reading: ConfigurationFile.Reading?,
        environment: [String: String],
        covers: (AccountID) -> Bool
    ) -> [ReloadRefusal] {
        let former = (written: AccountFacts(written), sealed: AccountFacts(sealed))
        var refused: [ReloadRefusal] = []
        if let reading {
            refused += updateWritten(reading, covers)
            if reading.isSound("identities"), reading.namesAccounts { identities = reading.configuration.identities }
        }
        refused += updateSealed(environment, covers)
        refused += separate(former.written, former.sealed)
        accounts = written
        accounts.merge(sealed)
        return refused
    }

    private var withoutRoles: Set<AccountID> { Set(accounts.filter { !$0.declaresRoles }.map(\.id)) }

    mutating func updateWritten(
        _ reading: ConfigurationFile.Reading,
        _ covers: (AccountID) -> Bool
    ) -> [ReloadRefusal] {
        let listing = AccountListing(reading.tree, isComplete: reading.isSound("accounts"))
        // These are named with their entries below.
        var problems = reading.problems.filter { !$0.isRepetition }
        let update = judge(listing, written, reading.configuration.accounts, &problems, covers)
        if reading.namesAccounts { written = update.accounts(of: listing) }
        return Self.refusals(problems, file, listing) { "\($0.path.isEmpty ? "the file" : $0.path) \($0.text)" }
    }

    private mutating func updateSealed(
        _ environment: [String: String],
        _ covers: (AccountID) -> Bool
    ) -> [ReloadRefusal] {
        guard let identities else {
            sealed = []
            return []
        }
        var refused: [ReloadRefusal] = []
        var sealing: SealingKey?
        if identities.sealingKeyFile != nil || identities.sealingKeyVariable != nil {
            do {
                sealing = try SealingKey(
                    file: identities.sealingKeyFile,
                    variable: identities.sealingKeyVariable,
                    environment: environment
                )
            } catch {
                refused.append(.init(file: file, reason: "identities: \(error)"))
            }
        }
        do {
            let reading = try IdentityReading(identities.file, sealing: sealing)
            let listing = AccountListing(reading.tree)
            var problems = reading.problems
            let update = judge(listing, sealed, reading.accounts, &problems, covers)
            sealed = update.accounts(of: listing)
            return refused + Self.refusals(problems, identities.file, listing, reason: \.text)
        } catch {
            return refused + [.init(unreadable: identities.file, error)]
        }
    }

    /// Adds the mistakes that only show between entries, or between an entry and the node, to those of a file.
    private func judge(
        _ listing: AccountListing,
        _ former: [NodeConfiguration.Account],
        _ current: [NodeConfiguration.Account],
        _ problems: inout [FileRemark],
        _ covers: (AccountID) -> Bool
    ) -> AccountUpdate {
        problems += listing.duplicates
        var mistaken = Set(problems.compactMap { AccountListing.entry(at: $0.path) })
        for entry in listing.accounts where !mistaken.contains(entry.place) {
            guard let account = entry.name.flatMap({ AccountID($0) }), !covers(account) else { continue }
            mistaken.insert(entry.place)
            let text = "is not covered by the certificate of peers that is in use"
            problems.append(FileRemark(line: entry.node.line, path: entry.place, text: text))
        }
        return AccountUpdate(former: former, current: current, mistaken: mistaken, withoutRoles: withoutRoles)
    }

    /// Lets each user, role and access key that both files declare count in one of them: in the one that had it before, and
    /// otherwise in the configuration file.
    private mutating func separate(
        _ writtenBefore: AccountFacts,
        _ sealedBefore: AccountFacts
    ) -> [ReloadRefusal] {
        let shared = AccountFacts(written).shared(with: AccountFacts(sealed))
        let inSealed = shared.filter { sealedBefore.facts[$0] != nil && writtenBefore.facts[$0] == nil }
        written = written.without(inSealed)
        sealed = sealed.without(shared.subtracting(inSealed))
        let other = identities?.file ?? file
        return shared.sorted().map { name in
            let (place, counts) = inSealed.contains(name) ? (file, other) : (other, file)
            return .init(file: place, entry: name, reason: "\(counts) declares it too, and counts")
        }
    }

    static func refusals(
        _ problems: [FileRemark],
        _ file: String,
        _ listing: AccountListing,
        reason: (FileRemark) -> String
    ) -> [ReloadRefusal] {
        guard !problems.isEmpty else { return [] }
        let subjects = listing.subjects
        return problems.map { problem in
            let subject = AccountListing.entry(at: problem.path).flatMap { subjects[$0] }
            return .init(
                file: file,
                line: problem.line ?? subject?.line,
                entry: subject?.words,
                reason: reason(problem)
            )
        }
    }
}
