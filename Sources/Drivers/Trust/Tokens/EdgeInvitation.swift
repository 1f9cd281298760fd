import EventModel
import SansIO

/// The part of a ``JoinToken`` that describes an edge. The cell believes it because it has the digest of the token.
package struct EdgeInvitation: Codable, Equatable, Sendable {
    package var name: String
    package var accounts: [String]
    package var organization: String?
    package var trustDomain: String = ""
    /// The edge's `uplink.seeds`.
    package var seeds: [String]
    /// The cell's root certificates as PEM text, with which the edge verifies the cell before it sends the token.
    package var roots: String = ""

    /// Gossip carries certificate chains of at most 8 KB.
    private static let maximumAccounts: Int = 50
    private static let maximumSeeds: Int = 32

    package init(name: String, accounts: [String], organization: String?, seeds: [String]) {
        (self.name, self.accounts, self.organization, self.seeds) = (name, accounts, organization, seeds)
    }

    /// What is wrong with it; nil if it is valid.
    package var problem: String? {
        guard (1...Self.maximumAccounts).contains(accounts.count), accounts.allSatisfy({ AccountID($0) != nil }),
            Set(accounts).count == accounts.count
        else { return "an edge has 1 to \(Self.maximumAccounts) different accounts of twelve digits" }
        return problemApartFromAccounts
    }

    /// The same before the cell has chosen an account.
    package var problemApartFromAccounts: String? {
        guard NodeIdentity(authority: "d", cell: name, node: name) != nil, !name.hasPrefix("-") else {
            return "a name has 1 to 64 letters, digits, '-', '_' and '.', and does not begin with '-'"
        }
        if let organization, !Self.isOrganization(organization) {
            return "an organization is like o-a1b2c3"
        }
        guard seeds.count <= Self.maximumSeeds, Set(seeds.compactMap { NodeEndpoint(text: $0) }).count == seeds.count
        else {
            return "an edge has up to \(Self.maximumSeeds) different seeds like hub.example.com:7401"
        }
        return nil
    }

    private static func isOrganization(_ text: String) -> Bool {
        text.hasPrefix("o-") && text.utf8.count <= 34
            && text.allSatisfy { $0.isASCII && ($0.isLowercase || $0.isNumber || $0 == "-") }
    }

    /// The DNS names of the edge's certificate.
    package var dnsNames: [String] {
        accounts.map { "\($0).account.\(trustDomain)" }
            + (organization.map { [OrganizationScope.name(of: $0, trustDomain: trustDomain)] } ?? [])
    }
}
