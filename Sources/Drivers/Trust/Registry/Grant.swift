import EventModel

/// Which cell may speak for an account. Times are milliseconds since 1970.
package struct Grant: JSONRecord, Equatable, Sendable {
    package var cell: String
    package var organization: String?
    /// A cell that is covered too, because the account is moving there.
    package var destination: String?
    /// When the cell ceased to host the account. It is not covered since, but no other cell gets the account by asking.
    package var released: Int64?
    /// Until then, `cell` stays covered although it does not report the account.
    var expectedUntil: Int64?
    /// Until then, `destination` stays covered although `cell` does not report the move.
    var moveExpectedUntil: Int64?

    /// One of the two cells of a move, if only the other one is still covered for the organization.
    var withdrawnFrom: String?

    func organization(in cell: String) -> String? { withdrawnFrom == cell ? nil : organization }

    var coveredCells: [String] { released == nil ? [cell] + (destination.map { [$0] } ?? []) : [] }
}

/// What the leader of a cell sends to the issuing cell. It has a claim, a move, a report, a lookup or an abandoned account.
package struct GrantRequest: JSONRecord, Sendable {
    static let path: String = "/peer/v1/grants"

    /// Asks for accounts, or an organization.
    package struct Claim: Codable, Sendable {
        package var accounts: [String] = []
        package var organization: String?
        /// Another cell than the caller's. This and the following fields count only from the issuing cell.
        package var cell: String?
        /// Takes the accounts from a cell that hosts them.
        package var force: Bool?
        /// Ends the coverage of the organization.
        package var withdraw: Bool?
        /// Lets the caller abandon the accounts until it hosts them. It counts from any cell.
        package var isProvisional: Bool?

        package init() {}

        /// What is wrong with it; nil if it is valid.
        package var problem: String? {
            guard accounts.allSatisfy({ AccountID($0) != nil }) else { return "an account is twelve digits" }
            guard !accounts.isEmpty || organization != nil else { return "name accounts or an organization" }
            guard withdraw != true || accounts.isEmpty else { return "only an organization can be withdrawn" }
            guard let organization, !OrganizationScope.isCertifiable(organization) else { return nil }
            return "an organization in a certificate is o- and up to 32 digits and lower-case letters"
        }

    }

    /// Asks that another cell is covered for one of the caller's accounts.
    struct Move: Codable, Sendable {
        var account: String
        var organization: String?
        var cell: String
        var isDryRun: Bool
    }

    /// What the caller has. It repeats this, so a lost request or a failover only delays the end of coverage.
    struct Report: Codable, Equatable, Sendable {
        var hosted: [String] = []
        /// Not in `hosted`.
        var leaving: [String] = []
        var arriving: [String] = []
        /// The organizations that it declares for its accounts. The accounts of a report without them are unknown.
        var places: PlaceList?
    }

    var claim: Claim?
    var move: Move?
    var report: Report?
    /// An account whose holder the caller wants to know.
    var lookup: String?
    /// An account of a provisional claim, which the caller has not added.
    var abandoned: String?
    /// Release 0.3.0 omits it.
    var enforcesGuardrails: Bool? = true
    /// With a report: the digest of the caller's signed statements.
    var guardrails: String?
    /// With a report: whether the caller needs the organizations of other cells' accounts.
    var needsOrganizations: Bool?
}

/// The cell or edge that has an account, or has last had it.
package struct GrantHolder: Codable, Equatable, Sendable {
    package var cell: String
    /// Whether it has removed the account, whose data it may still have.
    package var isFormer: Bool

    package init(cell: String, isFormer: Bool) {
        self.cell = cell
        self.isFormer = isFormer
    }
}

package struct GrantResponse: JSONRecord, Sendable {
    package var refusal: String?
    /// True if the refusal is a failure to store the grant.
    var isTemporary: Bool?
    /// The nodes that do not use their new certificates yet.
    package var lagging: [String] = []
    /// For a move: whether the other cell has its certificates from elsewhere.
    var isForeign: Bool = false
    /// For a report: whether the next one may change something even if it is the same.
    var isPending: Bool = false
    /// For a claim: the guardrails that the caller must enforce before it hosts the accounts.
    var guardrails: [RegistryStatement]?
    /// For a lookup: nil if that is the caller, or nobody.
    var holder: GrantHolder?
}
