import EventModel

/// What this cell knows about the organization of an account that a remote cell hosts. The remote cell states the organization
/// with its events, and it counts only if the cell's certificate covers it (architecture §6).
public enum RemoteOrganization: Hashable, Sendable {
    /// No event of the account has arrived since this node started.
    case unheard
    /// The remote cell states no organization for the account.
    case unstated
    /// The certificate covers the organization.
    case proven(OrganizationPlace)
    /// The certificate does not cover the organization, because this DNS name is missing in it.
    case unproven(id: String, missingName: String)

    /// Judges the statement of a remote cell.
    ///
    /// - Parameters:
    ///   - stated: the place that the remote cell states for its account; nil for none.
    ///   - scope: the organizations that its certificate covers.
    ///   - trustDomain: the trust domain.
    package init(_ stated: OrganizationPlace?, within scope: OrganizationScope, trustDomain: String) {
        guard let stated else {
            self = .unstated
            return
        }
        if var place = scope.covered(stated) {
            place.hasUnprovenPaths = place.paths.count < stated.paths.count
            self = .proven(place)
        } else {
            let name = OrganizationScope.name(of: stated.id, trustDomain: trustDomain)
            self = .unproven(id: stated.id, missingName: name)
        }
    }

    /// What is known, and what to do if the organization does not count.
    func remark(on account: AccountID) -> String {
        switch self {
        case .unheard:
            "The organization of account \(account) is not known here yet: its cell states it with each event, and none has "
                + "arrived since this node started."
        case .unstated:
            "The organization of account \(account) is not known, because its cell states none: declare `organization` for the "
                + "account in the configuration of that cell."
        case .proven(let place):
            "Account \(account) is in organization \(place.id): its cell states this, and the cell's certificate covers it."
        case .unproven(let id, let name):
            "The cell of account \(account) states the organization \(id), but the cell's certificate does not cover it. The "
                + "certificate needs the DNS name \(name)."
        }
    }
}

/// The latest statements of remote cells about the organizations of their accounts, for explanations.
package struct StatedOrganizations {
    private var latest: [AccountID: RemoteOrganization] = [:]

    package init() {}
    /// The most accounts that are remembered. One certificate can cover any account.
    private static let maximum = 10_000

    package subscript(account: AccountID) -> RemoteOrganization { latest[account] ?? .unheard }

    package mutating func note(_ organization: RemoteOrganization, of account: AccountID) {
        guard latest[account] != organization else { return }
        if latest.count >= Self.maximum { latest = [:] }
        latest[account] = organization
    }
}
