import EventModel
import Foundation

/// The accounts that a configuration file declares. An entry with a mistake keeps its former version.
struct AccountFiles: Sendable {
    private(set) var accounts: [NodeConfiguration.Account]
    private let file: String

    init(_ former: [NodeConfiguration.Account], file: String) {
        accounts = former
        self.file = file
    }

    private var withoutRoles: Set<AccountID> { Set(accounts.filter { !$0.declaresRoles }.map(\.id)) }

    /// Takes what the file says now, and returns all its mistakes. `covers` tells whether the node's certificate covers an account.
    mutating func update(_ reading: ConfigurationFile.Reading, covers: (AccountID) -> Bool) -> [ReloadRefusal] {
        let listing = AccountListing(reading.tree, isComplete: reading.isSound("accounts"))
        // These are named with their entries below.
        var problems = reading.problems.filter { !$0.isRepetition }
        let update = judge(listing, accounts, reading.configuration.accounts, &problems, covers)
        if reading.namesAccounts { accounts = update.accounts(of: listing) }
        return Self.refusals(problems, file, listing) { "\($0.path.isEmpty ? "the file" : $0.path) \($0.text)" }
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
