import AccessPolicy
import Certificates
import EventModel
import SansIO

/// How the issuing cell makes the statements about organizations.
extension GuardrailBook {
    /// Makes the statements agree with the registry and with the last report of each cell, and signs all with the present CA.
    ///
    /// Only a report makes a cell's statement a later one. So a restored registry can make an account unknown for a while, but
    /// cannot put it back into a former organization.
    mutating func publish(
        _ registry: Registry,
        reports: [String: GrantRequest.Report],
        signer: any AuthorityKey,
        now: Timestamp
    ) throws {
        for (cell, report) in reports.sorted(by: { $0.key < $1.key }) {
            let stated: [AccountID: AccountPlace] = report.places?.places ?? [:]
            let body: String? = PlaceList(registry.grants.covered(stated, in: cell)).body
            try state(body, about: Kind.cell.key(cell), signer: signer, now: now)
        }
        for entry in entries(.cell) where reports[Kind.cell.name(in: entry.statement.key)] == nil {
            let cell: String = Kind.cell.name(in: entry.statement.key)
            let covered: [AccountID: AccountPlace] = registry.grants.covered(entry.places, in: cell)
            guard covered != entry.places else { continue }
            try revise(entry.statement, to: PlaceList(covered).body, signer: signer, now: now)
        }
        var edges: [String: [AccountID: AccountPlace]] = [:]
        for entry in entries(.edges) { edges[entry.statement.key] = [:] }
        for record in registry.edges.values where record.revoked == nil {
            for account in record.accountIDs where registry.edge(holding: account) == record.id {
                edges[Kind.edges.key(String(account.description.suffix(2))), default: [:]][account] = record.place
            }
        }
        for (key, places) in edges.sorted(by: { $0.key < $1.key }) {
            try state(PlaceList(places).body, about: key, signer: signer, now: now)
        }
        for statement in known.values.map(\.statement).sorted(by: { $0.key < $1.key })
        where statement.authority != signer.certificate.pem {
            try revise(statement, to: statement.body, signer: signer, now: now)
        }
    }
}

extension Enrollee {
    /// That of an edge's accounts.
    var place: AccountPlace { organization.map { .member(OrganizationPlace(id: $0)) } ?? .outside }
}

extension GrantTable {
    /// What a cell may say of these places. The other accounts are left out, and so unknown.
    fileprivate func covered(_ stated: [AccountID: AccountPlace], in cell: String) -> [AccountID: AccountPlace] {
        let organizations: OrganizationScope = scope(of: cell).organizations
        var places: [AccountID: AccountPlace] = [:]
        for (account, place) in stated where grants[account]?.coveredCells.contains(cell) == true {
            if place == .outside { places[account] = place }
            guard let member = place.organization, var proven = organizations.covered(member) else { continue }
            proven.hasUnprovenPaths = member.hasUnprovenPaths || proven.paths.count < member.paths.count
            places[account] = .member(proven)
        }
        return places
    }
}
