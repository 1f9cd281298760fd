import Replication

/// What a member tells the leader about its files, several times a second.
package struct StateSubmission: Codable, Sendable {
    /// What the member's files have that the cell has not dealt with.
    package var inputs: [FileInput]?
    /// The commands that were given while the member was stopped.
    package var commands: [IdentityCommand]?
    /// Edits of the key ring.
    package var edits: [StateEdit] = []
    /// Edits of the configuration file that the member found at its start. They apply when a majority proposes them.
    package var proposals: [StateEdit] = []
    /// Sealed secrets and revocation lists that the cell may lack.
    package var offers: [String: String] = [:]
    package var traits: [String: String] = [:]
    /// The keys of the revocation lists in the member's files.
    package var revocationLists: [String] = []
    /// Whether to drop the revocation lists that no member has in its files.
    package var dropsUnusedLists: Bool = false
    /// The digest of the declared accounts in the member's file; nil while it has unsubmitted edits of them.
    package var declarations: String?
    /// Whether the operator has agreed to the harm that the edits do.
    package var isConfirmed: Bool?

    package init() {}
}

/// What the leader has done with a submission.
package struct StateVerdict: Codable, Sendable {
    /// The changes, one line each.
    package var applied: [String] = []
    /// The keys of edits and proposals that would have undone a later change.
    package var stale: [String] = []
    /// Why edits are invalid, by key. Most are submitted again with the next reload.
    package var invalid: [String: String] = [:]
    /// The consequences of an overwrite that is held back until it is confirmed.
    package var unconfirmed: String?

    package init() {}
}
